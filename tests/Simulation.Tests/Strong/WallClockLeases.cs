using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A planted bug: the granting node records a lease's end by its wall clock, and other nodes compare it with their own.</summary>
internal sealed class WallClockLeases
{
    private readonly Dictionary<WriteId, DateTimeOffset> _ends = [];

    /// <summary>Called when a coordinator proposes a register.</summary>
    public void Propose(RegisterAccept accept, DateTimeOffset now)
    {
        var register = RegisterCodec.Decode(accept.Record).Register;
        if (register.Lease is { } lease) _ends.TryAdd(register.WrittenBy, now.AddMilliseconds(lease.DurationMilliseconds));
    }

    /// <summary>Rewrites a replica's vote so that a lease past its end time appears released.</summary>
    public RegisterVote Judged(RegisterVote vote, DateTimeOffset now)
    {
        if (vote.Record.IsEmpty) return vote;
        var record = RegisterCodec.Decode(vote.Record);
        if (record.Register.Lease is null || !_ends.TryGetValue(record.Register.WrittenBy, out var end) || end > now) return vote;
        return vote with { Record = RegisterCodec.Encode(record with { Register = record.Register with { Lease = null, IsDeleted = true, Value = default } }) };
    }
}
