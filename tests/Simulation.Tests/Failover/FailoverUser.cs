using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>An application that writes and deletes keys of its own through a shipped client, and checks every response.</summary>
/// <remarks>
/// <para>Each key is written once, and perhaps deleted once. A read that is not marked as sloppy must show the latest of those writes,
/// and a write that requires a missing key must not succeed while it exists.</para>
/// <para>An outage excuses a write, unless it had had time to reach the data center to which the client fails over. It counts again as soon
/// as the client moves by its own choice while the write's data center is running.</para>
/// </remarks>
internal sealed class FailoverUser
{
    /// <summary>A write is replicated within this time if nothing disturbs it.</summary>
    private const int ReplicationMilliseconds = 1_000;

    /// <summary>A delete removes only those writes of other data centers that precede it by more than the clock tolerance.</summary>
    private const long DeleteAfterMilliseconds = ClockMonitor.ToleranceMilliseconds + 250;

    /// <summary>How long after an outage the client may still leave a data center because of it.</summary>
    private const int ReconnectMilliseconds = 2_500;

    private readonly FailoverSites _sites;
    private readonly string _name;
    private readonly bool _isPinned;
    private readonly List<Write> _writes = [];
    private string _site;
    private int _moves;
    private int _keys;

    public FailoverUser(FailoverSites sites, string name, AkkaKvOptions options, Func<IProtocolMessage, IProtocolMessage> alter)
    {
        _sites = sites;
        _name = name;
        _isPinned = options.DisableDataCenterFailover;
        _site = options.DataCenter!;
        Client = new ShippedClient(sites.Simulation, options) { Alter = alter, IsAlwaysRouted = Chance.Of(0.6) };
    }

    public ShippedClient Client { get; }

    public string Site => Client.DataCenter?.Current ?? _site;

    public int RequestsInFlight { get; private set; }

    private Chance Chance => _sites.Simulation.Chance;

    /// <summary>Sends one random request.</summary>
    public void Step()
    {
        Observe();
        var known = _writes.Count > 0 ? _writes[^Chance.Between(1, Chance.Of(0.5) ? _writes.Count : Math.Min(_writes.Count, 20))] : null;
        if (known is null || Chance.Of(0.35)) Put();
        else if (Chance.Of(0.6)) Read(known, isStrict: Chance.Of(0.5));
        else if (known.IsDelete || known.IsReplaced || _sites.Now - known.AcknowledgedAt < DeleteAfterMilliseconds) Put();
        else if (Chance.Of(0.5)) Delete(known);
        else TryAdd(known);
    }

    public void Put()
    {
        var key = $"{_name}{_keys++}";
        Store(new Put(key, key) { IsStrict = Chance.Of(0.2) }, key);
    }

    /// <summary>Notices a move, and then reads everything at once, before the new data center can catch up.</summary>
    public void Observe()
    {
        foreach (var write in _writes.Where(write => write.IsRecent && _sites.Now - write.AcknowledgedAt >= ReplicationMilliseconds))
        {
            write.IsRecent = false;
            if (write.Origin is { } origin) write.Sites.UnionWith(_sites.Names.Where(site => _sites.WereConnectedSince(origin, site, write.SentAt)));
        }

        if (Site == _site) return;
        if (_isPinned) throw new SimulationFault($"The pinned client moved to {Site}.");
        var isForced = _sites.WasDownSince(_site, _sites.Now - ReconnectMilliseconds);
        _sites.Simulation.Trace.Add($"MOVE {_name} from {_site} to {Site}, {(isForced ? "forced" : "by choice")}");
        if (!isForced) OnMovedByChoice();
        Cover(isForced ? $"failover {Math.Min(_moves + 1, 3)}" : Site == Client.DataCenter!.Home ? "failback" : "left a tiebreaker");
        _site = Site;
        _moves++;
        ReadAll();
    }

    /// <summary>After the faults have ended and the lag has passed, only a data center that stays down excuses a write.</summary>
    public void ExpectAllWrites()
    {
        foreach (var write in _writes.Where(write => write.Origin is { } origin ? !_sites.IsDown(origin) : !_sites.Names.Any(_sites.IsDown)))
            write.Sites.Add(_site);
        ReadAll();
    }

    private void OnMovedByChoice()
    {
        foreach (var write in _writes)
        {
            var origins = write.Origin is { } origin ? [origin] : _sites.Names;
            var isOriginUp = !origins.Any(site => _sites.WasDownSince(site, _sites.Now - ReplicationMilliseconds));
            if (write.Sites.Contains(_site) || (isOriginUp && write.IsTracked)) write.Sites.Add(Site);
            if (Site == Client.DataCenter!.Home) write.IsTracked = false;
        }
    }

    private void ReadAll()
    {
        foreach (var write in _writes.Where(IsExpected)) Read(write, isStrict: false);
    }

    private bool IsExpected(Write write) => write.Sites.Contains(_site) && !write.IsReplaced;

    private void Delete(Write put)
    {
        if (!IsExpected(put)) Cover("deleted a key that another data center had not replicated");
        put.IsReplaced = true;
        _writes.Remove(put);
        Store(new Delete(put.Key), put.Key);
    }

    private void Store(WriteRequest request, string key)
    {
        var (sentAt, moves) = (_sites.Now, _moves);
        Send(request, reply =>
        {
            if (reply is not WriteDone) return;
            var isPlaceKnown = moves == _moves && !reply.IsRemote;
            var write = new Write(key, request is Delete, isPlaceKnown ? _site : null, sentAt, _sites.Now);
            if (isPlaceKnown) write.Sites.Add(_site);
            _writes.Add(write);
        });
    }

    private void Read(Write write, bool isStrict) => SendAbout(write, new Get(write.Key) { IsStrict = isStrict }, reply =>
    {
        if (reply is not (Found { IsSloppy: false } or NotFound { IsSloppy: false })) return;
        var isRight = write.IsDelete ? reply is NotFound : reply is Found found && Encoding.UTF8.GetString(found.Value.Span) == write.Key;
        if (!isRight) throw new SimulationFault($"At {_sites.Now} ms, a read in {_site} missed {write}: {Trace.Short(reply)}.");
        Cover(write.Origin == _site ? "read a local write" : "read a write from another data center");
    });

    /// <summary>A key is no longer checked unless the write is known to have failed.</summary>
    private void TryAdd(Write put)
    {
        if (!IsExpected(put)) return;
        put.IsReplaced = true;
        var moves = _moves;
        Send(new Put(put.Key, put.Key) { Condition = new(WriteConditionKind.DoesNotExist) }, reply =>
        {
            if (reply is Written && moves == _moves) throw new SimulationFault($"A conditional write in {_site} ignored {put}.");
            if (reply is not PreconditionFailed || moves != _moves) return;
            put.IsReplaced = false;
            Cover("condition failed");
        });
    }

    /// <summary>Checks the response only if the write was expected throughout the request.</summary>
    private void SendAbout(Write write, ClientRequest request, Action<ClientReply> check)
    {
        var (wasExpected, moves) = (IsExpected(write), _moves);
        Send(request, reply =>
        {
            if (wasExpected && moves == _moves && IsExpected(write)) check(reply);
        });
    }

    private void Send(ClientRequest request, Action<ClientReply> then)
    {
        RequestsInFlight++;
        Client.Send(request with { IsPinned = _isPinned }, reply =>
        {
            RequestsInFlight--;
            Observe();
            if (reply.IsRemote && (_isPinned || request is Get { IsStrict: true } or WriteRequest { IsStrict: true }))
                throw new SimulationFault($"Another data center served {Trace.Short(request)}.");
            if (reply.IsRemote) Cover("marked as remote");
            if (_isPinned && reply is RequestFailure { IsTransient: true }) Cover("pinned request failed");
            then(reply);
        });
    }

    private void Cover(string what) => _sites.Simulation.Checker.Cover(what);

    /// <summary>An acknowledged write. Its origin is null if the client cannot tell which data center took it.</summary>
    private sealed record Write(string Key, bool IsDelete, string? Origin, long SentAt, long AcknowledgedAt)
    {
        /// <summary>The data centers in which the client must see the write.</summary>
        public HashSet<string> Sites { get; } = [];

        public bool IsRecent { get; set; } = true;

        /// <summary>False once the client has been at home, where it stops waiting for the data centers that it has used.</summary>
        public bool IsTracked { get; set; } = true;

        /// <summary>True if a later write of the key may have taken effect.</summary>
        public bool IsReplaced { get; set; }

        public override string ToString() => $"the {(IsDelete ? "delete" : "put")} of {Key} in {Origin ?? "any data center"} at {SentAt} ms";
    }
}
