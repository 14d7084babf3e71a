using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Akka clients outside the cluster, against real node processes.</summary>
[Soak("processes")]
public class ClientTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Client_outside_the_cluster_should_put_get_and_delete()
    {
        await using var cluster = await ProcessCluster.StartAsync();
        // Nothing listens on the first contact point, so the client moves on to the next.
        string[] contacts = [$"127.0.0.1:{ProcessCluster.FreePorts(1)[0].ToString(CultureInfo.InvariantCulture)}", .. cluster.Contacts];
        await ActorShouldPutAndGetAsync(contacts);

        await using var client = AkkaKvClient.Connect(contacts, new AkkaKvClientOptions { Timeout = Limit });
        var written = await client.PutAsync("name", "john");
        var found = Assert.IsType<Found>(await client.SendAsync(new Get("name")));
        Assert.Equal("john", Encoding.UTF8.GetString(found.Value.Span));
        Assert.Equal(written.Version, found.Version);

        // Two writes with the same context are concurrent. A read returns both, and a write with that read's context replaces both.
        await client.PutAsync("name", "jane", new AkkaKvWriteOptions { Context = found.Context });
        await client.PutAsync("name", "jack", new AkkaKvWriteOptions { Context = found.Context });
        var entry = await client.GetEntryAsync<string>("name");
        Assert.Equal(["jack", "jane"], entry.Siblings.Order());
        await client.PutAsync("name", "both", new AkkaKvWriteOptions { Context = entry.Context });
        Assert.Equal("both", await client.GetValueAsync<string>("name"));

        await client.DeleteAsync("name");
        Assert.Null(await client.GetValueAsync<string>("name"));

        var stale = new Put("name", "late") { Condition = new WriteCondition(WriteConditionKind.ETagIs, found.ETag) };
        Assert.IsType<PreconditionFailed>(await client.SendAsync(stale));
        Assert.IsType<KeyTooLarge>(await client.SendAsync(new Get(new byte[1025])));
        Assert.IsType<ValueTooLarge>(await client.SendAsync(new Put("large"u8.ToArray(), new byte[1024 * 1024 + 1])));
        Assert.IsType<BadContext>(await client.SendAsync(new Put("name", "x") { Context = new byte[30] }));

        // No node rejects requests at this concurrency, however slow the machine is.
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = 200 };
        await Parallel.ForEachAsync(Enumerable.Range(0, 2000), atOnce, async (i, _) => await client.PutAsync($"key-{i}", $"value-{i}", CancellationToken.None));
        await Parallel.ForEachAsync(Enumerable.Range(0, 2000), atOnce, async (i, _) =>
            Assert.Equal($"value-{i}", await client.GetValueAsync<string>($"key-{i}", CancellationToken.None)));
    }

    [Fact]
    public async Task Client_without_a_node_should_report_that_on_timeout()
    {
        var nobody = ProcessCluster.FreePorts(1)[0].ToString(CultureInfo.InvariantCulture);
        await using var client = AkkaKvClient.Connect([$"127.0.0.1:{nobody}"], new AkkaKvClientOptions());
        var put = new Put("name", "john") { Timeout = TimeSpan.FromMilliseconds(200) };
        Assert.IsType<RequestTimeout>(await client.SendAsync(put));
        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => client.SendAsync(new Get("name"), cancelled.Token));
    }

    /// <summary>An actor in an application's actor system uses the client and pipes the responses to itself.</summary>
    private static async Task ActorShouldPutAndGetAsync(string[] contacts)
    {
        using var system = ActorSystem.Create("elsewhere", ConfigurationFactory.ParseString("""
            akka.actor.provider = remote
            akka.loglevel = ERROR
            akka.remote.dot-netty.tcp.hostname = "127.0.0.1"
            akka.remote.dot-netty.tcp.port = 0
            """));
        await using var client = AkkaKvClient.Create(system, contacts, new AkkaKvClientOptions { Timeout = Limit });
        var greeting = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new Greeter(client, greeting))).Tell("world");
        Assert.Equal("Hello, world", await greeting.Task.WaitAsync(Limit));
        await system.Terminate();
    }

    private sealed class Greeter : ReceiveActor
    {
        public Greeter(AkkaKvClient client, TaskCompletionSource<string> greeting)
        {
            Receive<string>(name => client.PutAsync("greeting", $"Hello, {name}").PipeTo(Self));
            Receive<Written>(_ => client.SendAsync(new Get("greeting")).PipeTo(Self));
            Receive<Found>(found => greeting.SetResult(Encoding.UTF8.GetString(found.Value.Span)));
            Receive<Status.Failure>(failure => greeting.SetException(failure.Cause));
        }
    }
}
