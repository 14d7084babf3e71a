using System.Reflection;
using System.Text;

namespace AkkaKv.Cluster.Tests;

/// <summary>Loads a released C# client with its own assemblies into this process, to act as an application that was not rebuilt.</summary>
internal sealed class ReleasedClient : IAsyncDisposable
{
    private readonly dynamic _client;

    private ReleasedClient(object client) => _client = client;

    /// <summary>Calls <c>AkkaKvClient.Connect</c> with a timeout that lets a busy machine start the client's actor system.</summary>
    public static async Task<ReleasedClient> ConnectAsync(params string[] contacts)
    {
        var protocol = new ReleasedAssemblies(await ReleasedBuild.FolderAsync(ReleasedBuild.Latest)).LoadFromAssemblyName(new AssemblyName("AkkaKv.Protocol"));
        var client = protocol.GetType("AkkaKv.Protocol.AkkaKvClient", throwOnError: true)!;
        var optionsType = protocol.GetType("AkkaKv.Protocol.AkkaKvClientOptions", throwOnError: true)!;
        var options = Activator.CreateInstance(optionsType);
        optionsType.GetProperty("Timeout")!.SetValue(options, TimeSpan.FromSeconds(30));
        var connect = client.GetMethod("Connect", [typeof(IReadOnlyList<string>), optionsType, typeof(string)])!;
        return new ReleasedClient(connect.Invoke(null, [contacts, options, "127.0.0.1"])!);
    }

    public async Task PutAsync(string key, string value) => await _client.PutAsync(key, value, CancellationToken.None);

    /// <summary>The value as text, or null if there is none.</summary>
    public async Task<string?> GetAsync(string key)
    {
        var found = await _client.GetAsync(key, CancellationToken.None);
        return found is null ? null : Encoding.UTF8.GetString(((ReadOnlyMemory<byte>)found.Value).Span);
    }

    public async ValueTask DisposeAsync() => await ((IAsyncDisposable)_client).DisposeAsync();
}
