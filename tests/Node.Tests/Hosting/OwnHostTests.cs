using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>A node embedded in an application's host and configured with options.</summary>
[Trait("Category", "Slow")]
public sealed class OwnHostTests
{
    [Fact]
    public async Task Host_with_a_node_should_have_a_client_that_needs_no_socket_and_an_actor()
    {
        using var directory = new TempDirectory();
        using var host = HostOf(services => services.AddAkkaKvNode(Alone(directory)));
        await host.StartAsync();
        var kv = host.Services.GetRequiredService<IAkkaKvClient>();
        await Eventually.HoldsAsync(async () => await kv.SendAsync(new Get("name")) is NotFound, "the node serves");

        await kv.PutAsync("name", "john");
        Assert.Equal("john", await kv.GetValueAsync<string>("name"));
        Assert.Equal(2, await kv.PutManyAsync([KeyValuePair.Create("a", "1"), KeyValuePair.Create("b", "2")]));
        Assert.Equal(["1", "2"], (await kv.GetManyAsync<string>(["a", "b", "c"])).Values.Order(StringComparer.Ordinal));
        var actor = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
        Assert.Equal("john"u8.ToArray(), (await actor.Ask<Found>(new Get("name"), Eventually.Limit)).Value.ToArray());
        var correlated = await actor.Ask<CorrelatedReply>(new CorrelatedRequest(new Get("name"), 7), Eventually.Limit);
        Assert.Equal(7, correlated.CorrelationId);
        Assert.IsType<Found>(correlated.Reply);
        await host.StopAsync();
    }

    [Fact]
    public async Task Actor_system_of_an_application_should_have_a_node_and_close_its_directory()
    {
        using var directory = new TempDirectory();
        for (var start = 0; start < 2; start++)
        {
            using var host = HostOf(services => services.AddAkka("akkakv", akka => akka.WithAkkaKvNode(Alone(directory))));
            await host.StartAsync();
            var actor = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
            await Eventually.HoldsAsync(async () => await actor.Ask<ClientReply>(new Put("k", "v"), Eventually.Limit) is Written, "the node serves");
            await host.StopAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Second_actor_system_should_be_rejected_instead_of_replacing_the_first(bool isNodeFirst)
    {
        using var directory = new TempDirectory();
        using var host = HostOf(services => _ = isNodeFirst
            ? services.AddAkkaKvNode(Alone(directory)).AddAkka("shop", _ => { })
            : services.AddAkka("shop", _ => { }).AddAkkaKvNode(Alone(directory)));
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains("only one actor system", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_should_start_once_the_embedded_node_has_its_declarations()
    {
        using var directory = new TempDirectory();
        var declarations = new AkkaKvDeclarations().Strong("counter/");
        using var host = HostOf(services => services.AddAkkaKvNode(Alone(directory)).AddAkkaKvDeclarations(declarations));

        await host.StartAsync();

        var kv = host.Services.GetRequiredService<IAkkaKvClient>();
        await kv.DeclareAsync(declarations, new() { CheckOnly = true, Timeout = TimeSpan.Zero });
        Assert.IsType<Added>(await kv.SendAsync(new Add("counter/a", 1) { Timeout = Eventually.Limit }));
        await host.StopAsync();
    }

    [Fact]
    public async Task Lease_should_use_the_embedded_node()
    {
        using var directory = new TempDirectory();
        var options = new AkkaKvLeaseOptions { LeaseOperationTimeout = Eventually.Limit };
        using var host = HostOf(services => services.AddAkka("akkakv", akka => akka.WithAkkaKvNode(Alone(directory)).WithAkkaKvLease(options)));
        await host.StartAsync();
        var actor = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
        await Eventually.HoldsAsync(async () => await actor.Ask<ClientReply>(new Get("lock/k"), Eventually.Limit) is NotFound, "the node serves");
        var leases = Akka.Coordination.LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>());

        Assert.True(await leases.GetLease("billing", options.ConfigPath, "first").Acquire());
        Assert.False(await leases.GetLease("billing", options.ConfigPath, "second").Acquire());
        await host.StopAsync();
    }

    [Fact]
    public async Task Actor_system_with_another_name_should_be_rejected()
    {
        using var directory = new TempDirectory();
        using var host = HostOf(services => services.AddAkka("shop", akka => akka.WithAkkaKvNode(Alone(directory))));
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains("must be named 'akkakv'", failure.ToString(), StringComparison.Ordinal);
        await host.Services.GetRequiredService<ActorSystem>().Terminate();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Either_registration_should_offer_the_client_consumers_declarations_routes_and_log(bool usesAddAkka)
    {
        using var directory = new TempDirectory();
        var log = new LogLines();
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(log.AsProvider()).SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        if (usesAddAkka) builder.Services.AddAkka("akkakv", akka => akka.WithAkkaKvNode(Alone(directory)));
        else builder.Services.AddAkkaKvNode(Alone(directory), (akka, _) => akka.WithClustering(new ClusterOptions { Roles = ["app"] }));
        builder.Services.AddAkkaKvDeclarations(new AkkaKvDeclarations().Feed("product/", TimeSpan.FromHours(1)));
        builder.Services.AddAkkaKvFeedProcessor<string>(
            "search", "product/", (_, _, _) => throw new InvalidOperationException("The index is down."), new() { Ranges = 1 });
        if (usesAddAkka) builder.Services.AddAkkaKvClient();
        await using var app = builder.Build();
        app.MapAkkaKv();
        await app.StartAsync();

        await app.Services.GetRequiredService<IAkkaKvClient>().PutAsync("product/1", "tea");

        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
        Assert.Contains("\"tea\"", await http.GetStringAsync(new Uri("/kv/product/1", UriKind.Relative)), StringComparison.Ordinal);
        using var health = await http.GetAsync(new Uri("/health/ready", UriKind.Relative));
        Assert.Equal(System.Net.HttpStatusCode.OK, health.StatusCode);
        await Eventually.HoldsAsync(
            () => Task.FromResult(log.Lines.Any(line => line.Contains("handler of the consumer 'search'", StringComparison.Ordinal))),
            "the consumer's failure is logged");
        await app.StopAsync();
    }

    [Fact]
    public async Task Declarations_should_find_the_node_of_an_actor_system_without_a_registered_client()
    {
        using var directory = new TempDirectory();
        using var host = HostOf(services => services.AddAkka("akkakv", akka => akka.WithAkkaKvNode(Alone(directory)))
            .AddAkkaKvDeclarations(new AkkaKvDeclarations().Strong("seat/")));

        await host.StartAsync();

        var actor = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
        Assert.IsType<Added>(await actor.Ask<ClientReply>(new Add("seat/a", 1), Eventually.Limit));
        await host.StopAsync();
    }

    [Fact]
    public async Task Singletons_and_shards_should_hold_leases_by_default_and_release_them_at_a_stop()
    {
        using var directory = new TempDirectory();
        var alone = Alone(directory);
        var lastToken = 0L;
        for (var start = 0; start < 2; start++)
        {
            using var host = HostOf(services => services.AddAkka("akkakv", akka => akka
                .WithClustering(new ClusterOptions { Roles = ["app"] })
                .WithSingleton<TokenActor>("billing", Props.Create(() => new TokenActor()))
                .WithAkkaKvNode(WithoutStrongLocks)
                .WithShardRegion<OwnHostTests>(
                    "orders", _ => Props.Create(() => new TokenActor()), HashCodeMessageExtractor.Create(1, _ => "a"), new ShardOptions())));
            await host.StartAsync();
            var actors = host.Services.GetRequiredService<ActorRegistry>();

            var tokens = await Task.WhenAll(
                actors.Get<TokenActor>().Ask<long>("token", Eventually.Limit), actors.Get<OwnHostTests>().Ask<long>("token", Eventually.Limit));

            Assert.True(tokens[0] > lastToken && tokens[1] > 0);
            lastToken = tokens[0];
            Assert.Equal(["akkakv", "app"], Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>()).SelfRoles.Order());
            await host.StopAsync();
        }

        // Like a cluster that was created before 0.6.0.
        void WithoutStrongLocks(AkkaKvNodeOptions node)
        {
            alone(node);
            node.Hocon += """

                akkakv.cluster { consistency.strong = [], conflicts.siblings = ["lock/"] }
                akka.cluster { singleton.lease-retry-interval = 100ms, sharding { lease-retry-interval = 100ms, retry-interval = 100ms } }
                akka.coordination.lease.akkakv.heartbeat-timeout = 1h
                """;
        }
    }

    [Fact]
    public async Task Roles_that_replace_the_role_of_the_node_should_be_rejected()
    {
        using var directory = new TempDirectory();
        using var host = HostOf(services => services.AddAkka(
            "akkakv", akka => akka.WithAkkaKvNode(Alone(directory)).WithClustering(new ClusterOptions { Roles = ["app"] })));
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains("role 'akkakv' is missing", failure.ToString(), StringComparison.Ordinal);
        await host.Services.GetRequiredService<ActorSystem>().Terminate();
    }

    [Fact]
    public void Package_should_export_no_type_outside_a_namespace() =>
        Assert.DoesNotContain(typeof(AkkaKvHosting).Assembly.GetExportedTypes(), type => type.Namespace is null);

    [Fact]
    public void Hocon_should_override_properties_and_invalid_values_be_reported()
    {
        var settings = new AkkaKvNodeOptions { Name = "n1", Replicas = 2, SeedNodes = ["a:1", "b:2"], Hocon = "akkakv.cluster.replicas = 3" }.ToSettings();
        Assert.Equal(("n1", 3, 2), (settings.Name, settings.Cluster.Replicas, settings.Cluster.SeedNodes.Length));
        var error = Assert.Throws<SettingsException>(() => new AkkaKvNodeOptions { Name = "n 1" }.ToSettings());
        Assert.Contains("akkakv.node.name", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Consumer_should_need_a_feed_and_get_the_first_write_after_the_start()
    {
        using var directory = new TempDirectory();
        var received = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = HostOf(services => services
            .AddAkkaKvFeedProcessor<string>("mailer", "signup/", ReceiveAsync, new AkkaKvFeedOptions { StartsFromNow = true })
            .AddAkkaKvNode(Alone(directory))
            .AddAkkaKvDeclarations(new AkkaKvDeclarations().Feed("signup/", TimeSpan.FromHours(1))));
        await host.StartAsync();
        var kv = host.Services.GetRequiredService<IAkkaKvClient>();

        await kv.PutAsync("signup/ann", "new");

        Assert.Equal("signup/ann", await Eventually.CompletesAsync(received.Task, "the write arrives"));
        var uncovered = new AkkaKvFeedProcessor<string>(kv, "other", "other/", (_, _) => Task.CompletedTask);
        await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => uncovered.InitializeAsync());
        await host.StopAsync();

        Task ReceiveAsync(IServiceProvider services, AkkaKvFeedBatch<string> batch, CancellationToken stop)
        {
            foreach (var put in batch.Changes.Where(change => change.Kind == AkkaKvChangeKind.Put)) received.TrySetResult(put.Key);
            return Task.CompletedTask;
        }
    }

    private static Action<AkkaKvNodeOptions> Alone(TempDirectory directory) => node =>
    {
        (node.Name, node.DataDirectory, node.Port) = ("alone", directory["data"], LoopbackPorts.Reserve());
        (node.ExpectedNodes, node.Replicas, node.WriteQuorum, node.ReadQuorum) = (1, 1, 1, 1);
        node.Hocon = """
            akkakv.cluster { partitions = 8, founding-delay = 0s, consistency.strong = ["lock/"] }
            akka.cluster.periodic-tasks-initial-delay = 10ms
            """;
    };

    private static IHost HostOf(Action<IServiceCollection> services)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.SetMinimumLevel(LogLevel.None);
        services(builder.Services);
        return builder.Build();
    }

    private sealed class TokenActor : ReceiveActor
    {
        public TokenActor() => Receive<string>(_ => Sender.Tell(Context.GetFencingToken()));
    }
}
