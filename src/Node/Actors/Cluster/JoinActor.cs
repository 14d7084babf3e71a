using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>/user/akkakv/membership/join</c>: joins this actor system to an Akka cluster, or forms one, and then stops.</summary>
/// <remarks>
/// <para>Akka joins whichever seed responds first, even if the address now belongs to another cluster. Two clusters would then share their
/// singletons and down each other's nodes. So Akka is given only verified contacts: members with an open lane, or, while the node has no
/// ring, the nodes that <see cref="ClusterSearch"/> has chosen.</para>
/// <para>A node that has found an existing cluster joins only once it is in the ring, because Akka's gossip grows with the cluster. An
/// embedded node does not wait, because its application may need the Akka cluster. A held node (<see cref="UpgradeHold"/>) always waits,
/// because the members would down it.</para>
/// <code>
/// Tick            passes the current contacts to Akka
/// ActorIdentity   whether a seed runs a node; one that does not, such as a dedicated Akka seed, needs no verification
/// </code>
/// </remarks>
internal sealed class JoinActor : ReceiveActor, IWithTimers
{
    /// <summary>After this long, the node no longer relies on the first seed, or on the members that downed it.</summary>
    private const long FallbackMilliseconds = 30_000;

    private const long RetryMilliseconds = 500;

    /// <summary>Akka's own retries are slow, but each of these cancels a join in progress, so they are limited.</summary>
    private const int FastAttempts = 8;

    /// <summary>A node that is starting has no ring keeper either, but only briefly.</summary>
    private const long PlainSeedMilliseconds = 2_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly List<Address> _otherSeeds;
    private readonly bool _isFirstSeed;
    private readonly bool _isEmbedded = Context.System.Settings.Setup.Get<EmbeddedClientSetup>().HasValue;

    /// <summary>The seeds that have no ring keeper, with the times of their first and latest such response.</summary>
    private readonly Dictionary<Address, (long FirstAt, long LastAt)> _withoutKeeper = [];
    private List<Address> _attempted = [];
    private bool _hasFoundCluster;
    private long _startedAt;
    private int _attempts;
    private long _attemptedAt = long.MinValue / 2;
    private long _identifiedAt = long.MinValue / 2;

    public JoinActor(NodeContext node, PeerTable peers, NodeLifecycle life)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _startedAt = Now;
        var seeds = node.Settings.Cluster.SeedNodes.Select(seed => NodeAddress.Parse(seed).In(_cluster.SelfAddress)).ToList();
        _otherSeeds = seeds.FindAll(seed => seed != _cluster.SelfAddress);
        // A node without seeds is its own seed. If it has no fixed port either, the application joins it to a cluster.
        _isFirstSeed = seeds.Count == 0 ? node.Settings.RemotePort != 0 : seeds[0] == _cluster.SelfAddress;
        Receive<Tick>(_ => OnTick());
        Receive<ActorIdentity>(OnIdentity);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    private bool IsSeedTimeoutOver => Now - _startedAt >= _cluster.Settings.SeedNodeTimeout.TotalMilliseconds;

    private bool IsFallbackDue => Now - _startedAt >= FallbackMilliseconds;

    public static Props Props(NodeContext node, PeerTable peers, NodeLifecycle life) =>
        Akka.Actor.Props.Create(() => new JoinActor(node, peers, life));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TimeSpan.Zero, TickInterval);

    private void OnTick()
    {
        if (_cluster.IsTerminated || _life.Phase == NodePhase.Stopping || _cluster.SelfMember.Status != MemberStatus.Removed)
        {
            Context.Stop(Self);
            return;
        }

        // An application that gives Akka its own seed nodes is responsible for them.
        if (_cluster.Settings.SeedNodes.Count > 0 && !IsFallbackDue) return;
        _hasFoundCluster |= _life.Search?.ClusterId is not null;
        if (_node.Hold.Ring is not null || (_node.Ring is null && _hasFoundCluster && !_isEmbedded))
        {
            // The timeouts count from the arrival of the ring. Otherwise, a first seed would form a second Akka cluster at once.
            _startedAt = Now;
            return;
        }

        IdentifySeeds();
        var (contacts, mayForm) = _node.Ring is { } ring ? ChooseAsMember(ring) : ChooseWithoutRing();
        var plainSeeds = _withoutKeeper.Where(seed => seed.Value.LastAt - seed.Value.FirstAt >= PlainSeedMilliseconds);
        List<Address> seeds = [.. contacts.Union(plainSeeds.Select(seed => seed.Key))];
        // Akka forms a cluster if this node is listed first, and no other seed is in one.
        if (mayForm) seeds.Insert(0, _cluster.SelfAddress);
        if (seeds.Count > 0) Attempt(seeds);
    }

    private (IEnumerable<Address> Contacts, bool MayForm) ChooseWithoutRing() => _life.Search is { } search
        ? (search.Contacts.Select(contact => contact.In(_cluster.SelfAddress)),
            _isFirstSeed && search.MayFound && (search.HaveAllSeedsResponded || IsSeedTimeoutOver))
        : ([], false);

    private (IEnumerable<Address> Contacts, bool MayForm) ChooseAsMember(Ring ring)
    {
        var others = ring.Members.Where(member => member.ReplicaId != _node.Self).ToList();
        var connected = others.FindAll(member => _peers.States.GetValueOrDefault(member.ReplicaId) is { IsOpen: true });
        var through = IsFallbackDue ? [] : _life.LastDowning?.Through ?? [];
        var contacts = connected.Where(member => through.Count == 0 || through.Contains(member.ReplicaId))
            .Select(member => _peers.Addresses.Of(member).In(_cluster.SelfAddress)).ToList();
        if (others.Exists(IsInAkkaCluster)) return (contacts, false);

        // A downed node would only form a second cluster beside the one that downed it.
        var isEntitled = _isFirstSeed && (_life.LastDowning is null || others.Count == 0);
        var haveAllResponded = connected.Count == others.Count && _otherSeeds.TrueForAll(contacts.Contains);
        // If the first seed is missing after a full shutdown, the lowest member of a majority takes its place.
        var isSubstitute = IsFallbackDue && 2 * (connected.Count + 1) > others.Count + 1
            && connected.TrueForAll(member => member.ReplicaId > _node.Self);
        return (contacts, isSubstitute || (isEntitled && (haveAllResponded || IsSeedTimeoutOver)));
    }

    private bool IsInAkkaCluster(RingMember member) =>
        Now - _peers.Liveness.HeartbeatAt(member.ReplicaId) <= _node.Settings.Liveness.SuspectAfter
        && _peers.Liveness.LatestOf(member.ReplicaId) is { AkkaMembers: > 0 };

    private void Attempt(List<Address> seeds)
    {
        var isChanged = !seeds.ToHashSet().SetEquals(_attempted);
        if (Now - _attemptedAt < RetryMilliseconds || (!isChanged && _attempts >= FastAttempts)) return;
        if (!_isFirstSeed && seeds[0] == _cluster.SelfAddress && !_attempted.Contains(_cluster.SelfAddress))
            _log.Warning("No member is in an Akka cluster and no seed node has formed one. Forming a new Akka cluster on this node");
        _attempts = isChanged ? 1 : _attempts + 1;
        (_attempted, _attemptedAt) = (seeds, Now);
        _cluster.JoinSeedNodes(seeds);
    }

    private void IdentifySeeds()
    {
        if (Now - _identifiedAt < RetryMilliseconds) return;
        _identifiedAt = Now;
        for (var index = 0; index < _otherSeeds.Count; index++) LookUp(index, "/user", messageId: ~index);
    }

    /// <summary>Akka also reports a missing actor if the seed is unreachable, so the keeper is looked up only after the guardian.</summary>
    private void OnIdentity(ActorIdentity identity)
    {
        var messageId = (int)identity.MessageId;
        var isGuardian = messageId < 0;
        var index = isGuardian ? ~messageId : messageId;
        var seed = _otherSeeds[index];
        var exists = identity.Subject is not null;
        if (isGuardian && exists) LookUp(index, RingKeeperActor.Path, messageId: index);
        else if (isGuardian || exists) _withoutKeeper.Remove(seed);
        else _withoutKeeper[seed] = (_withoutKeeper.TryGetValue(seed, out var known) ? known.FirstAt : Now, Now);
    }

    private void LookUp(int seed, string path, int messageId) =>
        Context.ActorSelection(new RootActorPath(_otherSeeds[seed]) + path).Tell(new Identify(messageId));
}
