using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.DistributedData;

namespace AkkaKv.Benchmarks;

/// <summary>An Akka.DistributedData node, run as a child process of the benchmark.</summary>
/// <param name="Port">The loopback port to listen on.</param>
/// <param name="Seed">The seed node's port.</param>
internal sealed record DistributedDataNode(int Port, int Seed)
{
    public const string SystemName = "distributed-data";
    public const string DoorName = "door";

    public static DistributedDataNode Parse(IReadOnlyList<string> args) =>
        new(int.Parse(args[0], CultureInfo.InvariantCulture), int.Parse(args[1], CultureInfo.InvariantCulture));

    /// <summary>Runs until its input is closed.</summary>
    public static async Task<int> RunAsync(DistributedDataNode node)
    {
        var configuration = ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $$"""
            akka {
              actor.provider = cluster
              loglevel = WARNING
              remote.dot-netty.tcp.hostname = "127.0.0.1"
              remote.dot-netty.tcp.port = {{node.Port}}
              # Gossip of so much data is longer than Akka's default of 128 KB takes, and late under full load: no reason to remove a node.
              remote.dot-netty.tcp.maximum-frame-size = 16 MiB
              remote.dot-netty.tcp.send-buffer-size = 16 MiB
              remote.dot-netty.tcp.receive-buffer-size = 16 MiB
              cluster.downing-provider-class = ""
              cluster.failure-detector.acceptable-heartbeat-pause = 60s
              cluster.seed-nodes = ["akka.tcp://{{SystemName}}@127.0.0.1:{{node.Seed}}"]
              cluster.min-nr-of-members = {{DistributedDataServers.Nodes}}
            }
            """)).WithFallback(DistributedData.DefaultConfig());
        using var system = ActorSystem.Create(SystemName, configuration);
        DataMessageSerializer.AddTo(system);
        system.ActorOf(DistributedDataDoor.Props(DistributedData.Get(system).Replicator), DoorName);
        Cluster.Get(system).RegisterOnMemberUp(() => Console.WriteLine(DistributedDataServers.Ready));
        while (await Console.In.ReadLineAsync() is not null)
        {
        }

        await system.Terminate();
        return 0;
    }
}

/// <summary>
/// Stores keys in maps under a bounded number of top-level keys, as Akka's documentation recommends for large key sets. This limits both
/// the gossip and the size of each map.
/// </summary>
internal sealed class DistributedDataDoor : ReceiveActor
{
    /// <summary>
    /// Well below the documented maximum of 100,000. Gossip cost grows with the number of top-level keys (20,000 use more than twice the
    /// CPU of 1,000), and read cost with the size of a map.
    /// </summary>
    public const int TopLevelKeys = 5_000;

    private const string TimedOut = "Timeout";

    private static readonly WriteMajority WriteToMajority = new(IClusterDriver.Timeout);
    private static readonly WriteAll WriteToAll = new(IClusterDriver.Timeout);
    private static readonly ReadMajority ReadFromMajority = new(IClusterDriver.Timeout);
    private static readonly ReadAll ReadFromAll = new(IClusterDriver.Timeout);

    private readonly IActorRef _replicator;
    private readonly Cluster _cluster = Cluster.Get(Context.System);

    public DistributedDataDoor(IActorRef replicator)
    {
        _replicator = replicator;
        Receive<DataPut>(OnPut);
        Receive<DataGet>(OnGet);
        Receive<UpdateSuccess>(success => Answer(success.Request, [], ""));
        Receive<IUpdateFailure>(failure => Answer(failure.Request, [], failure is UpdateTimeout ? TimedOut : failure.GetType().Name));
        Receive<GetSuccess>(OnFound);
        Receive<NotFound>(missing => Answer(missing.Request, [], nameof(NotFound)));
        Receive<GetFailure>(failure => Answer(failure.Request, [], TimedOut));
    }

    /// <summary>The caller and its request, echoed in the replicator's response.</summary>
    private sealed record Question(IActorRef Caller, long Number, string Key);

    public static Props Props(IActorRef replicator) => Akka.Actor.Props.Create(() => new DistributedDataDoor(replicator));

    private static LWWDictionaryKey<string, byte[]> TopLevelKey(string key) =>
        new((long.Parse(key, CultureInfo.InvariantCulture) % TopLevelKeys).ToString(CultureInfo.InvariantCulture));

    private void OnPut(DataPut put)
    {
        IWriteConsistency level = put.Copies switch { 1 => WriteLocal.Instance, 2 => WriteToMajority, _ => WriteToAll };
        _replicator.Tell(Dsl.Update(
            TopLevelKey(put.Key), LWWDictionary<string, byte[]>.Empty, level, new Question(Sender, put.Number, put.Key),
            map => map.SetItem(_cluster, put.Key, put.Value)));
    }

    private void OnGet(DataGet get)
    {
        IReadConsistency level = get.Copies switch { 1 => ReadLocal.Instance, 2 => ReadFromMajority, _ => ReadFromAll };
        _replicator.Tell(Dsl.Get(TopLevelKey(get.Key), level, new Question(Sender, get.Number, get.Key)));
    }

    private void OnFound(GetSuccess success)
    {
        var question = (Question)success.Request;
        var map = (LWWDictionary<string, byte[]>)success.Data;
        if (map.TryGetValue(question.Key, out var value)) Answer(question, value, "");
        else Answer(question, [], nameof(NotFound));
    }

    private static void Answer(object request, byte[] value, string failure)
    {
        var question = (Question)request;
        question.Caller.Tell(new DataAnswer(question.Number, value, failure));
    }
}
