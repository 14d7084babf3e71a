using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A <see cref="RegisterCoordinator"/> with scripted replicas. It records their requests, and the test decides when they respond.
/// </summary>
internal sealed class ScriptedRegisters : IRegisterPort
{
    private readonly EventQueue _events = new();
    private readonly Owners _owners;
    private readonly long? _hedgeAfterMilliseconds;
    private readonly List<(ReplicaId Owner, ulong Number, ReplicaRequest Request, long RingEpoch)> _asks = [];

    /// <summary>Starts with a ring in which all keys are strong.</summary>
    public ScriptedRegisters(Ring ring, long? hedgeAfterMilliseconds = null)
        : this(new Ring(ring.Document with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] }), new Owners(), hedgeAfterMilliseconds)
    {
    }

    private ScriptedRegisters(Ring ring, Owners owners, long? hedgeAfterMilliseconds)
    {
        _owners = owners;
        _hedgeAfterMilliseconds = hedgeAfterMilliseconds;
        Coordinator = Begin(ring);
    }

    public RegisterCoordinator Coordinator { get; private set; }

    /// <summary>The pending requests, in order.</summary>
    public IReadOnlyList<(ReplicaId Owner, ulong Number, ReplicaRequest Request, long RingEpoch)> Asks => _asks;

    /// <summary>The types of the pending requests.</summary>
    public string Asked => string.Join(' ', _asks.Select(ask => ask.Request.GetType().Name).Distinct());

    /// <summary>The senders of the responses that contained a value of at least 1,000 bytes, in order.</summary>
    public List<ReplicaId> RecordSenders { get; } = [];

    void IRegisterPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch) =>
        _asks.Add((replica, number, request, ringEpoch));

    /// <summary>Creates another coordinator for the same replicas.</summary>
    public ScriptedRegisters Another() => new(Coordinator.Ring, _owners, _hedgeAfterMilliseconds);

    /// <summary>A replica loses its rows.</summary>
    public void Forget(ReplicaId owner)
    {
        foreach (var place in _owners.Rows.Keys.Where(place => place.Owner == owner).ToList()) _owners.Rows.Remove(place);
    }

    /// <summary>The coordinator and the replicas adopt a ring that voids promises made under older ones.</summary>
    public void Renew()
    {
        var ring = Coordinator.Ring.Document;
        var renewed = StrongOwners.Renewed(ring, Enumerable.Range(0, ring.Partitions.Length).ToDictionary(partition => partition, _ => ring.Epoch))!;
        (_owners.RingEpoch, Coordinator.Ring) = (renewed.Epoch, new Ring(renewed));
    }

    /// <summary>Restarts the process, losing all in-flight work. The replicas keep their rows.</summary>
    public void Restart()
    {
        _asks.Clear();
        Coordinator = Begin(Coordinator.Ring);
    }

    /// <summary>Starts a request.</summary>
    /// <returns>Its responses; eventually exactly one.</returns>
    public List<ClientReply> Send(ClientRequest request)
    {
        var replies = new List<ClientReply>();
        Coordinator.Start(new RegisterCall(request, replies.Add));
        return replies;
    }

    /// <summary>The given replicas respond to all pending requests, and to the ones that follow.</summary>
    public void Answer(params IReadOnlyList<ReplicaId> owners)
    {
        while (_asks.FindIndex(ask => owners.Contains(ask.Owner)) is >= 0 and var place)
        {
            var (owner, number, request, ringEpoch) = _asks[place];
            _asks.RemoveAt(place);
            var reply = ringEpoch < _owners.RingEpoch ? new ReplicaRefusal(RefusalReason.StaleRing, "the ring is void") : Handle(owner, request);
            if (reply is ReplicaRecord { Record.Length: >= 1_000 } or RegisterVote { Record.Length: >= 1_000 }) RecordSenders.Add(owner);
            Coordinator.OnResponse(number, reply);
        }
    }

    /// <summary>The given replicas process their requests, but the responses are lost.</summary>
    public void AnswerInVain(params IReadOnlyList<ReplicaId> owners)
    {
        foreach (var ask in _asks.Where(ask => owners.Contains(ask.Owner)).ToList())
        {
            _asks.Remove(ask);
            Handle(ask.Owner, ask.Request);
        }
    }

    /// <summary>A replica receives a copy from before the key became strong.</summary>
    public void Copy(ReplicaId owner, string key, Record copy)
    {
        var place = (owner, Convert.ToHexString(Encoding.UTF8.GetBytes(key)));
        if (!_owners.Rows.TryGetValue(place, out var held)) _owners.Rows[place] = RecordCodec.Encode(copy);
        else if (!RegisterCodec.IsRegister(held)) _owners.Rows[place] = RecordCodec.Encode(Record.Merge(RecordCodec.Decode(held), copy));
        else if (RegisterAcceptor.Inherit(copy, held) is { } next) _owners.Rows[place] = next;
    }

    /// <summary>Drops the requests to the given replicas.</summary>
    public void Lose(params IReadOnlyList<ReplicaId> owners) => _asks.RemoveAll(ask => owners.Contains(ask.Owner));

    /// <summary>Advances the clock.</summary>
    public void Wait(long milliseconds)
    {
        _events.After(milliseconds * 1_000, () => { });
        _events.Step();
        Coordinator.Sweep();
    }

    private RegisterCoordinator Begin(Ring ring)
    {
        var time = new NodeClock(_events);
        var environment = new ScriptedHost(new ReplicaId(1), time).CreateRegisterEnvironment(_owners.LastProcess++ << 56);
        return new RegisterCoordinator(environment with { HedgeAfterMilliseconds = _hedgeAfterMilliseconds }, this, ring);
    }

    /// <summary>Computes a replica's response and updates its row.</summary>
    private ReplicaReply Handle(ReplicaId owner, ReplicaRequest request)
    {
        if (request is StoreChosenRegister chosen) return Learn(owner, chosen);
        var key = (owner, Convert.ToHexString(request is ReplicaRead read ? read.Key.Span : ((RegisterRequest)request).Key.Span));
        var row = _owners.Rows.TryGetValue(key, out var held) ? held : default(ReadOnlyMemory<byte>?);
        if (request is not RegisterRequest register) return ReplicaReads.ResponseTo((ReplicaRead)request, row, 0);
        var (vote, next) = RegisterAcceptor.Vote(register, row, default);
        if (next is { } record) _owners.Rows[key] = record;
        return vote;
    }

    private RegisterVote Learn(ReplicaId owner, StoreChosenRegister chosen)
    {
        var key = (owner, Convert.ToHexString(chosen.Key.Span));
        var row = _owners.Rows.TryGetValue(key, out var held) ? held : default(ReadOnlyMemory<byte>?);
        if (RegisterAcceptor.Learn(chosen.Record, row, default) is { } record) _owners.Rows[key] = record;
        return new RegisterVote(true, default);
    }

    /// <summary>The replicas' rows and ring epoch.</summary>
    private sealed class Owners
    {
        public Dictionary<(ReplicaId Owner, string Key), ReadOnlyMemory<byte>> Rows { get; } = [];

        /// <summary>Requests from older rings are rejected.</summary>
        public long RingEpoch { get; set; }

        public ulong LastProcess { get; set; } = 7;
    }
}
