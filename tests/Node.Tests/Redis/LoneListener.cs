using System.Text;
using System.Threading.Channels;
using Akka.Actor;
using AkkaKv.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>A Redis listener on a <see cref="LoneNode"/>. The test plays the router, and so decides when each command completes.</summary>
/// <remarks>Pipelines are not ordered, so that their commands become separate requests instead of transactions.</remarks>
internal sealed class LoneListener : IAsyncDisposable
{
    private readonly LoneNode _node;

    private LoneListener(LoneNode node, RedisListener listener) => (_node, Listener) = (node, listener);

    public NodeParts Parts => _node.Parts;

    public RedisListener Listener { get; }

    public RedisServer Server => Listener.Server;

    public ScriptedRouter Router { get; } = new();

    /// <param name="settings">HOCON under <c>akkakv.redis</c>.</param>
    /// <param name="hasRing">False for a node that has not joined a cluster.</param>
    /// <param name="loops">The number of event loops.</param>
    /// <param name="memory">The node's budget.</param>
    public static async Task<LoneListener> StartAsync(string settings = "", bool hasRing = true, int loops = 1, string memory = "auto")
    {
        var node = new LoneNode(
            $"akkakv {{ loops = {loops}, memory = {memory}, request.timeout = 60s }}\nakkakv.redis {{ port = 0, ordered-pipelines = off\n{settings} }}", hasRing: false);
        var ordinary = new RuleDeclaration(node.Parts.Context.Settings.Redis!.Prefixes[0][..^2], ConflictPolicy.Siblings);
        if (hasRing) node.Parts.Lifecycle.Use(new Ring(node.Document with { ConflictRules = [ordinary.ToRule()] }));
        node.Time.AdjustTime(DateTimeOffset.UtcNow);
        var started = new LoneListener(node, (await RedisListener.StartAsync(node.Parts, NullLoggerFactory.Instance))!);
        node.Parts.Traffic.Router.Use(new Routers([started.Router], stores: 1));
        return started;
    }

    /// <summary>Switches to a ring in which all keys are strong.</summary>
    public void UseStrongRing() => UseRule(new RuleDeclaration("", ConflictPolicy.Strong));

    /// <summary>Switches to a ring that has only this rule.</summary>
    public void UseRule(RuleDeclaration rule) =>
        Parts.Lifecycle.Use(new Ring(_node.Document with { Epoch = 2, ConflictRules = [rule.ToRule()] }));

    public Task<RespClient> ConnectAsync() => RespClient.ConnectAsync(Listener.EndPoint);

    /// <summary>Reads the first group's state on its loop, after the work that is already queued there.</summary>
    public Task<T> ReadAsync<T>(Func<ConnectionGroup, T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Server.Groups[0].Loop.Post(_ => result.SetResult(read(Server.Groups[0])), this);
        return result.Task;
    }

    public Task WaitAsync(Func<ConnectionGroup, bool> condition, string what) => Eventually.HoldsAsync(() => ReadAsync(condition), what);

    /// <summary>Also checks that the connections have returned all their memory.</summary>
    public async ValueTask DisposeAsync()
    {
        await Listener.StopAsync(TimeSpan.Zero);
        await WaitAsync(group => group.Input.Used == 0 && group.Output.Used == 0, "all buffers are released");
        var large = Parts.Memory.Accounts.Where(account => account.Name is "redis-large-input" or "redis-large-replies");
        await WaitAsync(_ => large.All(account => account.Used == 0), "all large requests are released");
        _node.Dispose();
    }
}

/// <summary>Collects the requests for a router.</summary>
internal sealed class ScriptedRouter : MinimalActorRef
{
    private readonly Channel<RoutedCall> _calls = Channel.CreateUnbounded<RoutedCall>();
    private int _messageCount;

    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "kv";

    public override IActorRefProvider Provider => throw new NotSupportedException();

    /// <summary>The number of requests that the test has not taken.</summary>
    public int Count => _calls.Reader.Count;

    /// <summary>A batch counts as one message.</summary>
    public int MessageCount => _messageCount;

    public Task<RoutedCall> NextAsync() => Eventually.CompletesAsync(_calls.Reader.ReadAsync().AsTask(), "a request to the router");

    public async Task<RoutedCall[]> NextAsync(int count)
    {
        var calls = new RoutedCall[count];
        for (var index = 0; index < count; index++) calls[index] = await NextAsync();
        return calls;
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        Interlocked.Increment(ref _messageCount);
        foreach (var request in message is RouterRequest only ? [only] : (message as Batch<RouterRequest>)?.Items ?? [])
            _calls.Writer.TryWrite(new RoutedCall((ClientRequest)request.Request, reply => Respond(request, reply, sender)));
    }

    private void Respond(RouterRequest request, ClientReply reply, IActorRef sender)
    {
        if (request.ReplyTo is { } caller) caller.Tell(reply, this);
        else sender.Tell(new WorkResponse(request.Number, reply), this);
    }
}

internal sealed record RoutedCall(ClientRequest Request, Action<ClientReply> Reply)
{
    public string Key => Encoding.UTF8.GetString(Request.Key.Span);

    /// <summary>Acknowledges a write, or reports that a read found nothing.</summary>
    public void Complete() => Reply(Request is WriteRequest ? new Written(default, "", "") : new NotFound(default));
}
