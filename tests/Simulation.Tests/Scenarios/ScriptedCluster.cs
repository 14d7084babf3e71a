using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A simulated cluster that a test drives step by step. The model still checks every step.</summary>
internal sealed class ScriptedCluster
{
    private readonly WriteIdSource _writeIds = new(new Guid(1, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0]));

    public ScriptedCluster(int nodes = 3, int dataCenters = 1, PlantedBug bug = PlantedBug.None, int spares = 0) =>
        Simulation = Simulation.ScriptedIn(dataCenters, Simulation.Names(nodes + spares), bug, spares);

    public Simulation Simulation { get; }

    public SimNetwork Network => Simulation.Network;

    public SimNode this[string name] => Simulation.NodeOf(name);

    /// <summary>A key with the given owners, in order.</summary>
    public string KeyOf(params string[] owners)
    {
        for (var number = 0; ; number++)
        {
            var key = $"key{number}";
            if (Simulation.OwnersOf(key).Select(owner => owner.Name).SequenceEqual(owners)) return key;
            if (number > 10_000) throw new ArgumentException($"No partition is owned by {string.Join(' ', owners)}.", nameof(owners));
        }
    }

    public WriteId NextId() => _writeIds.Next();

    /// <summary>Creates a put without sending it.</summary>
    public Call Put(string key, string value, ReadOnlyMemory<byte> context = default, int? w = null, WriteId? id = null) =>
        Put(key, value, Level(w), context, id);

    public Call Put(string key, string value, Consistency w, ReadOnlyMemory<byte> context = default, WriteId? id = null) => new()
    {
        Request = new Put(key, value) { Context = context, W = w, WriteId = id ?? NextId(), WantsReplicas = true },
        Write = new ClientWrite(0, value),
    };

    /// <summary>Makes a put strict, so that only owners count toward its quorum.</summary>
    public static Call Strict(Call put) => new() { Request = (Put)put.Request with { IsStrict = true }, Write = put.Write };

    public Call Delete(string key, ReadOnlyMemory<byte> context = default) => new()
    {
        Request = new Delete(key) { Context = context, WriteId = NextId() },
        Write = Simulation.NewWrite(isDelete: true),
    };

    public static Call Get(string key, ReadOnlyMemory<byte> context = default, int? r = null, bool isStrict = false) =>
        Get(key, Level(r), context, isStrict);

    public static Call Get(string key, Consistency r, ReadOnlyMemory<byte> context = default, bool isStrict = false) => new()
    {
        Request = new Get(key) { Context = context, R = r, IsStrict = isStrict, WantsReplicas = true },
    };

    /// <summary>Sends a call to a node and waits for the response.</summary>
    public ClientReply Send(string node, Call call) => Simulation.Answer(this[node], call);

    /// <summary>Sends a call and asserts the type of its response.</summary>
    public T Send<T>(string node, Call call) => Assert.IsType<T>(Send(node, call));

    /// <summary>Changes the ring and waits until the moves complete.</summary>
    public void Change(RingEdit edit) => Simulation.Moves.Complete(edit);

    /// <summary>Runs events until none remain.</summary>
    public void Settle() => Simulation.RunUntilQuiet();

    /// <summary>Cuts the link between two nodes. Both notice immediately.</summary>
    public void Cut(string one, string other)
    {
        Network.Cut(this[one], this[other]);
        Network.Cut(this[other], this[one]);
        this[one].Believe(this[other], isReachable: false);
        this[other].Believe(this[one], isReachable: false);
    }

    /// <summary>Isolates a group of nodes. All nodes notice immediately.</summary>
    public void CutOff(params string[] side)
    {
        foreach (var one in side)
        {
            foreach (var other in Simulation.Nodes.Where(node => !side.Contains(node.Name))) Cut(one, other.Name);
        }
    }

    /// <summary>Stops or crashes a node. All nodes notice immediately.</summary>
    public void TakeDown(string name, bool isCrash = false)
    {
        if (isCrash) this[name].Crash();
        else this[name].StopCleanly();
        foreach (var node in Simulation.Nodes) node.Believe(this[name], isReachable: false);
    }

    /// <summary>Starts a node and reconnects all running nodes.</summary>
    public void BringBack(string name)
    {
        this[name].Start();
        Heal();
        foreach (var down in Simulation.Nodes.Where(node => !node.IsUp))
        {
            foreach (var node in Simulation.Nodes) node.Believe(down, isReachable: false);
        }
    }

    /// <summary>Enables hint replay and waits until the hints for reachable targets are delivered.</summary>
    public void HandOver()
    {
        Simulation.HandsOver = true;
        foreach (var node in Simulation.Nodes.Where(node => node.IsUp)) node.LookAfterHints();
        Settle();
    }

    /// <summary>The names of the nodes that have a record of a key on disk.</summary>
    public IEnumerable<string> HoldersOf(string key) => Simulation.Nodes.Where(node => node.Disk.RowOf(key) is not null).Select(node => node.Name);

    /// <summary>All hints for a key, each formatted as "holder for target".</summary>
    public IEnumerable<string> HintsFor(string key) =>
        from holder in Simulation.Nodes
        from target in Simulation.Nodes
        where holder.Disk.IsHinted(target.Id, key)
        select $"{holder} for {target}";

    public void Heal()
    {
        Network.Drops = (_, _, _) => false;
        foreach (var one in Simulation.Nodes)
        {
            foreach (var other in Simulation.Nodes)
            {
                Network.Heal(one, other);
                one.Believe(other, isReachable: true);
            }
        }
    }

    /// <summary>The values that a read returned, in ascending order.</summary>
    public static IEnumerable<string> ValuesOf(Found found) =>
        found.Versions.Select(version => version.IsDeleted ? "(deleted)" : Encoding.UTF8.GetString(version.Value.Span))
            .Order(StringComparer.Ordinal);

    /// <summary>Reads at R = all and waits for read repair.</summary>
    /// <returns>The values, in ascending order.</returns>
    public IEnumerable<string> ReadAll(string node, string key)
    {
        var found = Send<Found>(node, Get(key, r: 3));
        Settle();
        return ValuesOf(found);
    }

    private static Consistency Level(int? number) => number is { } replicas ? Consistency.Of(replicas) : Consistency.Default;
}
