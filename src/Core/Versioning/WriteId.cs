using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace AkkaKv.Protocol;

/// <summary>
/// Identifies a write across retries. It consists of a random 128-bit source, generated once per client process or HTTP server, a number
/// and a retry flag. A restarted client generates a new source, so its numbers may restart from 1.
/// </summary>
/// <param name="Source">The sender's random ID.</param>
/// <param name="Number">The write's sequence number within the source.</param>
/// <param name="IsRetry">True if the same write has been sent before, regardless of the outcome.</param>
public readonly record struct WriteId(Guid Source, ulong Number, bool IsRetry = false)
{
    /// <summary>The stamp for January 1, 2020. Counter-based IDs stay below it.</summary>
    internal static readonly ulong FirstStamp = HybridTimestamp.Of(1_577_836_800_000).Value;

    private const string RetryMark = ";retry";

    /// <summary>
    /// Converts between the ID that a client sends and the ID that a strong key stores, in either direction, by XORing the number into the
    /// source. A client that keeps its source constant thus gets a separate writer for each write, and may have any number of writes in
    /// flight.
    /// </summary>
    internal WriteId StoredForm
    {
        get
        {
            Span<byte> source = stackalloc byte[16];
            Source.TryWriteBytes(source);
            BinaryPrimitives.WriteUInt64LittleEndian(source, BinaryPrimitives.ReadUInt64LittleEndian(source) ^ Number);
            return this with { Source = new Guid(source) };
        }
    }

    /// <summary>The ID for a retry of the write.</summary>
    public WriteId AsRetry() => this with { IsRetry = true };

    /// <summary>The ID without the retry flag.</summary>
    public WriteId AsFirst() => this with { IsRetry = false };

    /// <summary>True if both identify the same write, whether it is a retry or not.</summary>
    public bool IsSameWriteAs(WriteId other) => Number == other.Number && Source == other.Source;

    /// <summary>Parses <c>{32 hex digits}-{number}</c>, optionally followed by <c>;retry</c>.</summary>
    public static bool TryParse(string? text, out WriteId id)
    {
        id = default;
        if (text is null) return false;
        var isRetry = text.EndsWith(RetryMark, StringComparison.Ordinal);
        var body = isRetry ? text[..^RetryMark.Length] : text;
        var dash = body.IndexOf('-', StringComparison.Ordinal);
        if (dash < 0
            || !Guid.TryParseExact(body[..dash], "N", out var source)
            || !ulong.TryParse(body.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return false;
        }

        id = new WriteId(source, number, isRetry);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Source:N}-{Number}{(IsRetry ? RetryMark : "")}");
}

/// <summary>Creates write IDs for one client process or HTTP server. Thread-safe.</summary>
internal sealed class WriteIdSource
{
    /// <summary>Half of the lead from which nodes reject a stamp.</summary>
    private static readonly ulong FarAhead = HybridTimestamp.Of((long)TimeSpan.FromHours(12).TotalMilliseconds).Value;

    private readonly Guid _source;
    private ulong _last;
    private ulong _lastStamp;

    /// <summary>How far other writers' clocks are ahead of this one, according to stale-write errors.</summary>
    private ulong _lead;

    /// <summary>Creates a source with a new random ID.</summary>
    public WriteIdSource() => _source = new Guid(RandomNumberGenerator.GetBytes(16));

    /// <summary>Creates a source with the given ID, for reproducible runs.</summary>
    public WriteIdSource(Guid source) => _source = source;

    /// <summary>The source of all IDs that this instance creates.</summary>
    internal Guid Source => _source;

    /// <summary>The clock for stamps.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>True if the clock has been set back so far that stamps which keep increasing might be rejected.</summary>
    internal bool IsFarAhead => IsFarAheadOfClock(Volatile.Read(ref _lastStamp));

    /// <summary>The ID of the next write.</summary>
    public WriteId Next() => new(_source, Interlocked.Increment(ref _last));

    /// <summary>
    /// Creates an ID whose number is a timestamp, for a write to a strong key, so that any node can recognize a retry. For other keys, use
    /// <see cref="Next"/>, whose IDs are shorter.
    /// </summary>
    public WriteId NextStamp() => NextStamp(above: 0);

    /// <summary>A stamped ID whose number exceeds the one in a <c>StaleWrite</c> error.</summary>
    /// <param name="above">The stamp from the error. Later IDs of this source stay ahead of the clock by the same amount.</param>
    public WriteId NextStamp(ulong above)
    {
        var now = HybridTimestamp.Of(Time.GetUtcNow().ToUnixTimeMilliseconds()).Value;
        if (above >= now + Volatile.Read(ref _lead)) Volatile.Write(ref _lead, above + 1 - now);
        while (true)
        {
            var last = Volatile.Read(ref _lastStamp);
            var next = Math.Max(now + Volatile.Read(ref _lead), last + 1);
            if (Interlocked.CompareExchange(ref _lastStamp, next, last) == last) return new WriteId(_source, next);
        }
    }

    /// <summary>True if a stamp dates from before a large correction of the clock.</summary>
    internal bool IsFarAheadOfClock(ulong stamp) =>
        stamp > HybridTimestamp.Of(Time.GetUtcNow().ToUnixTimeMilliseconds()).Value + Volatile.Read(ref _lead) + FarAhead;

    /// <summary>Lets the stamps follow the clock again. A writer's stamps must not decrease, so the caller needs new writers.</summary>
    internal void FollowClock() => Volatile.Write(ref _lastStamp, 0);
}
