using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Drops the values of expired versions during compaction. The version's metadata, including its dot, remains until a purge, so that the
/// versions it superseded stay superseded.
/// </summary>
/// <remarks>
/// A value is dropped only after the expiry delay, and only if the clock has been verified (<see cref="ClockMonitor.DropsBefore"/>). A node
/// that starts with its clock a year ahead drops nothing.
/// </remarks>
internal sealed class ExpiryFilter : ICompactionFilter
{
    private readonly ClockMonitor _clocks;
    private readonly NodeMeters _meters;

    /// <summary>The latest value of <see cref="ClockMonitor.DropsBefore"/> that was not null.</summary>
    private long _verified = long.MinValue;

    public ExpiryFilter(ClockMonitor clocks, NodeMeters meters)
    {
        _clocks = clocks;
        _meters = meters;
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Filter(scoped ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // A strong key expires only through consensus among its replicas. A purge then removes the record.
        if (key.StartsWith(RowKey.End) || RecordOutline.Of(value) is not { IsRegister: false, EarliestExpiry: { } earliest }) return value;
        var unverified = _clocks.PhysicalMilliseconds - _clocks.ExpiryDelayMilliseconds;
        if (earliest > unverified || Verify(unverified) is not { } before || earliest > before) return value;
        try
        {
            var record = RecordCodec.Decode(value.ToArray());
            var shell = record.WithoutValuesExpiredBy(before);
            if (ReferenceEquals(shell, record)) return value;
            var encoded = RecordCodec.Encode(shell);
            // A dropped value is replaced by its hash, which is longer than a very short value.
            if (encoded.Length >= value.Length) return value;
            _meters.ValuesDropped.Add(1);
            return encoded;
        }
        catch (InvalidDataException)
        {
            // Compaction must leave an invalid row untouched. The next read of the row reports it.
            return value;
        }
    }

    /// <summary>Checks the clock once per millisecond instead of once per row, because the check shares a lock with writes.</summary>
    private long? Verify(long before)
    {
        if (before == Volatile.Read(ref _verified)) return before;
        if (_clocks.DropsBefore is not { } verified) return null;
        Volatile.Write(ref _verified, verified);
        return verified;
    }
}
