using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The result of one agreed read of a key. All watchers that receive it share its event.</summary>
internal sealed class ResolvedKey
{
    /// <summary>The <see cref="NextExpiry"/> of a key that does not expire.</summary>
    public const long Never = (1L << 48) - 1;

    /// <summary>The approximate size of a buffered event without its key and values.</summary>
    private const int OverheadBytes = 640;

    private readonly Found? _row;
    private WatchEvent? _event;
    private WatchEvent? _eventWithoutValues;

    public ResolvedKey(ReadOnlyMemory<byte> key, AgreedState state, long startedAt)
    {
        (Key, StartedAt, ExpiredAt, Bytes) = (key, startedAt, state.ExpiredAt, OverheadBytes + key.Length);
        Unread = state.Unread;
        if (state.Row is not { } row) return;
        // A value is a slice of a network frame, which a buffered event must not keep alive.
        _row = row with { Versions = [.. row.Versions.Select(version => version with { Value = version.Value.ToArray() })] };
        foreach (var version in row.Versions)
        {
            Bytes += version.Value.Length;
            NextExpiry = Math.Min(NextExpiry, version.ExpiresAtUnixMilliseconds ?? Never);
        }

        Fingerprint = FingerprintOf(row);
    }

    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>The <see cref="KeyResolver.NextStamp"/> at which the read began.</summary>
    public long StartedAt { get; }

    public bool Exists => _row is not null;

    /// <inheritdoc cref="AgreedState.Unread"/>
    public ImmutableArray<ReplicaId> Unread { get; }

    /// <summary>Identifies what a watcher sees of the key; 0 if it has no value.</summary>
    public ulong Fingerprint { get; }

    /// <summary>When the next of the key's versions expires, in Unix milliseconds.</summary>
    public long NextExpiry { get; } = Never;

    /// <inheritdoc cref="AgreedState.ExpiredAt"/>
    public long? ExpiredAt { get; }

    /// <summary>The approximate memory that the event takes.</summary>
    public int Bytes { get; }

    /// <summary>The ETag stays the same when a sibling expires, or when only the version vector advances.</summary>
    public static ulong FingerprintOf(Found row) =>
        XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(row.ETag + row.Version), row.Versions.Count(version => version.IsDeleted)) | 1;

    public WatchEvent ToEvent(bool omitsValues) =>
        _row is null ? _event ??= new KeyDeleted(Key)
        : !omitsValues ? _event ??= new KeyChanged(Key, _row)
        : _eventWithoutValues ??= new KeyChanged(
            Key, _row with { Versions = [.. _row.Versions.Select(version => version with { Value = default })] });
}
