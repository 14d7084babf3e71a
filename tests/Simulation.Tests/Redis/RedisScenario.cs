using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Three simulated nodes without faults, each with a Redis server. All keys start out strong.</summary>
public abstract class RedisScenario
{
    protected RedisScenario()
        : this(new SizeRules())
    {
    }

    private protected RedisScenario(SizeRules sizes, string? spillDirectory = null)
    {
        Cluster.Simulation.TransactionSizes = sizes;
        if (spillDirectory is not null) Cluster.Simulation.SpillDirectory = spillDirectory;
        Servers = [.. Cluster.Simulation.OwnersOf("redis/0/k").Select(node => new SimRedisServer(node))];
        (Client, Other) = (Server.Connect(), Servers[2].Connect());
    }

    private protected StrongCluster Cluster { get; } = new();

    /// <summary>The servers in the order of the owners of the key <c>k</c>, so the first one coordinates its writes.</summary>
    private protected IReadOnlyList<SimRedisServer> Servers { get; }

    /// <summary>The server of <see cref="Client"/>.</summary>
    private protected SimRedisServer Server => Servers[1];

    private protected SimRedisClient Client { get; }

    /// <summary>A client of another server.</summary>
    private protected SimRedisClient Other { get; }

    /// <summary>Stands in for a script, with the arguments of <c>EVAL</c>.</summary>
    private protected static ScriptCommand Script(Func<KeyTransaction, ValueTask<RespValue>> body) =>
        new("eval", -3, CommandTraits.Write, (transaction, _) => body(transaction));

    private protected static ValueTask<RespValue> CallAsync(KeyTransaction transaction, string line) =>
        new(transaction.Call(CommandArguments.Of(line.Split(' '))));

    protected void Sleep(int milliseconds) => Client.Wait(Server.DelayAsync(milliseconds).AsTask().ContinueWith(
        _ => true, default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default));

    /// <summary>Lets the other client run commands just before the server's next write is sent.</summary>
    protected void BeforeNextWrite(string commands) => Server.Refuse = request =>
    {
        if (request is not (Put or Delete)) return null;
        Server.Refuse = _ => null;
        Other.Run(commands);
        return null;
    };
}
