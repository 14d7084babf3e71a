using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Reads, updates and deletes counters, sets and maps, one request at a time. It loses some responses, and retries writes with an unknown
/// outcome on a random node, which may be on the other side of a partition.
/// </summary>
internal sealed class MergeableClient
{
    private const int PatienceMicroseconds = 400_000;

    private readonly Simulation _simulation;
    private readonly WriteIdSource _writeIds;
    private readonly WriterPool _writers;

    public MergeableClient(Simulation simulation)
    {
        _simulation = simulation;
        _writeIds = new WriteIdSource(Chance.Guid()) { Time = new NodeClock(simulation.Events) };
        _writers = new WriterPool(_writeIds);
    }

    public double DeleteChance { get; init; }

    public double RemovalChance { get; init; } = 0.4;

    /// <summary>The share of removals and deletes that have a context.</summary>
    public double ContextChance { get; init; } = 0.6;

    /// <summary>The node that receives all requests; null for a random one each time.</summary>
    public SimNode? Router { get; set; }

    public double LostResponseChance { get; init; }

    /// <summary>The share of requests that need a majority. Most others need one node, and succeed on both sides of a partition.</summary>
    public double QuorumChance { get; init; }

    /// <summary>Plants a bug: the pool reuses the writer of an update that had several attempts.</summary>
    public bool ReusesRetriedWriters { get; init; }

    /// <summary>Chooses the nodes and retries instead, if it is set.</summary>
    public ShippedClient? Library { get; set; }

    private Chance Chance => _simulation.Chance;

    private bool IsPartitioned => _simulation.Nodes.Any(node => _simulation.Network.IsCut(_simulation.Nodes[0], node));

    private long Now => _simulation.Events.Now;

    /// <summary>Sends a random request.</summary>
    public void Send(MergeableKey key, Action done)
    {
        if (Chance.Of(0.25)) Read(key, done);
        else if (Chance.Of(DeleteChance)) Write(key, NewChange(key, new Delete(key.Name), added: null, removed: null), done);
        else Update(key, done);
    }

    public void Update(MergeableKey key, Action done)
    {
        var removed = !key.IsCounter && Chance.Of(RemovalChance) ? key.NameToRemove(Chance) : null;
        var added = !key.IsCounter && (removed is null || Chance.Of(0.2)) ? key.NewName(Chance) : null;
        var update = key.NewUpdate(added, removed) with { TimeToLive = key.TimeToLive, KeepsExpiry = false };
        Write(key, NewChange(key, update, added, removed), done);
    }

    private void Read(MergeableKey key, Action done)
    {
        var (level, hasQuorum) = DrawLevel(key);
        var beganAt = Now;
        Attempt(new Get(key.Name) { R = level, IsStrict = hasQuorum }, reply =>
        {
            if (reply is not null && key.ViewOf(reply, beganAt, Now) is { } view) key.Views.Add(view with { HasQuorum = hasQuorum });
            done();
        });
    }

    private MergeableChange NewChange(MergeableKey key, WriteRequest request, string? added, string? removed)
    {
        var (level, hasQuorum) = DrawLevel(key);
        var context = !key.IsStrong && (request is Delete || removed is not null) && Chance.Of(ContextChance) ? DrawContext(key) : null;
        return new MergeableChange
        {
            Number = key.Changes.Count + 1,
            Request = request with { W = level, IsStrict = hasQuorum, Context = context?.Context ?? default },
            BeganAt = Now,
            Context = context,
            Added = added,
            Removed = removed,
            HasQuorum = hasQuorum,
            IsUndisturbed = IsUndisturbed(request),
        };
    }

    /// <summary>A delete reads only its own data center, and so does a removal unless it can reach all of them.</summary>
    private bool IsUndisturbed(WriteRequest request) =>
        _simulation.Faults.AreNone && (_simulation.Ring.DataCenters.Length <= 1 || (request is not Delete && !IsPartitioned));

    /// <summary>Usually a recent response to any client, so the context often comes from the other side of a partition.</summary>
    private MergeableView? DrawContext(MergeableKey key)
    {
        var usable = key.Views.Count - key.FirstViewOfRule;
        if (usable == 0) return null;
        var view = key.Views[^Chance.Between(1, Chance.Of(0.9) ? Math.Min(3, usable) : usable)];
        return view.Context.IsEmpty ? null : view;
    }

    private (Consistency Level, bool HasQuorum) DrawLevel(MergeableKey key)
    {
        if (key.IsStrong) return (Consistency.Default, true);
        return Chance.Of(QuorumChance) ? (Consistency.Quorum, true) : (Chance.Of(0.5) ? Consistency.One : Consistency.Default, false);
    }

    private void Write(MergeableKey key, MergeableChange change, Action done)
    {
        key.Changes.Add(change);
        var token = Simulation.TokenOf(key.Name);
        var isPooled = Library is not null || Chance.Of(0.6);
        var id = isPooled ? _writers.Take(token) : OwnWriteId(key);
        if (_simulation.Trace.IsOn) _simulation.Trace.Add($"client sends {key.Name} {change} as {id}");
        Try(id, retries: id is null || Library is not null ? 0 : Chance.Between(0, 3));

        void Try(WriteId? attemptId, int retries) => Attempt(change.Request with { WriteId = attemptId }, reply =>
        {
            change.WasAbandoned |= reply is null;
            if (reply is null or RequestTimeout && retries > 0)
            {
                Try(id!.Value.AsRetry(), retries - 1);
                return;
            }

            var isRetry = attemptId?.IsRetry == true;
            if (reply is WriteDone || (reply is not (null or RequestTimeout) && !isRetry))
            {
                Complete(key, change, reply, isRetry);
                if (isPooled) _writers.Complete(token, id!.Value, AsSeenByPool(reply));
            }

            done();
        });
    }

    /// <summary>Null lets the router choose the ID. A strong key recognizes only the retries of IDs with a timestamp.</summary>
    private WriteId? OwnWriteId(MergeableKey key) => Chance.Between(0, 2) switch
    {
        0 => null,
        1 when !key.IsStrong => _writeIds.Next(),
        _ => _writeIds.NextStamp(),
    };

    private ClientReply AsSeenByPool(ClientReply reply) =>
        ReusesRetriedWriters && reply is Updated updated ? updated with { IsRetried = false } : reply;

    private void Complete(MergeableKey key, MergeableChange change, ClientReply reply, bool isRetry)
    {
        if (_simulation.Trace.IsOn) _simulation.Trace.Add($"client completes {key.Name} #{change.Number}: {Trace.Short(reply)}");
        if (reply is BadRequest or UnfitValue or ValueTooLarge)
            throw new SimulationFault($"{change} of {key} failed: {Trace.Short(reply)}");
        change.EndedAt = Now;
        change.IsAcknowledged = reply is WriteDone;
        change.IsMarked = change.IsAcknowledged && isRetry;
        change.IsRejected = !change.IsAcknowledged;
        change.MayBeRepeated = isRetry || reply is not Updated { IsRetried: false };
        _simulation.Checker.Cover(change.IsAcknowledged ? "change acknowledged" : "change rejected");
        if (key.ViewOf(reply, change.BeganAt, Now) is { } view) key.Views.Add(view with { Update = change });
    }

    /// <param name="request">The request.</param>
    /// <param name="then">Receives the response, or null if the client has stopped waiting.</param>
    private void Attempt(ClientRequest request, Action<ClientReply?> then)
    {
        if (Library is not null)
        {
            Library.Send(request, then);
            return;
        }

        var isOver = false;
        var isLost = Chance.Of(LostResponseChance);
        _simulation.Submit(Router ?? Chance.OneOf(_simulation.Nodes), new Call { Request = request }, reply =>
        {
            if (!isLost) End(reply);
        });
        _simulation.Events.After(isLost ? Chance.Between(0, PatienceMicroseconds / 4) : PatienceMicroseconds, () => End(null));

        void End(ClientReply? reply)
        {
            if (isOver) return;
            isOver = true;
            then(reply);
        }
    }
}
