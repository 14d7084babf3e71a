using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Protocol.Tests;

/// <summary>Starts the application hosts of a test, and stops them at its end.</summary>
internal sealed class TestHosts
{
    private readonly List<IHost> _hosts = [];

    public async Task<ActorSystem> StartAsync(IAkkaKvClient client, Action<AkkaConfigurationBuilder> configure)
    {
        var host = new HostBuilder().ConfigureServices(services => services.AddSingleton(client).AddAkka(
            "shop", akka => configure(akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)))).Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host.Services.GetRequiredService<ActorSystem>();
    }

    public async Task StopAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }
}
