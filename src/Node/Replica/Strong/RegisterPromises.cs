using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A promise that a majority of a key's replicas has made to this process. It lets the key's next write skip the prepare phase, so it takes
/// one round trip instead of two.
/// </summary>
/// <param name="RingEpoch">The ring under which the promise was made. It becomes void when the replica set changes.</param>
/// <param name="Ballot">The promised ballot.</param>
/// <param name="Record">An encoded record with the replicas' newest register. It must not be modified.</param>
internal readonly record struct RegisterPromise(long RingEpoch, Ballot Ballot, byte[] Record)
{
    public Register DecodeRegister() => RegisterCodec.Decode(Record).Register;
}

/// <summary>Caches the promises of keys with no in-flight request. A full cache evicts keys that were not written recently.</summary>
/// <remarks>
/// <para>A promise is good for one proposal, whatever its outcome, because a second proposal under the same ballot could carry a different
/// value. Using a promise therefore removes it.</para>
/// <para>A key keeps its buffer from one write to the next. Otherwise every write would leave objects that the garbage collector must
/// promote to its oldest generation. Eviction uses the CLOCK algorithm.</para>
/// </remarks>
/// <param name="limitBytes">The maximum total size of the entries.</param>
internal sealed class RegisterPromises(long limitBytes)
{
    /// <summary>The approximate overhead of an entry, excluding key and record.</summary>
    private const int EntryBytes = 128;

    /// <summary>Larger records are kept by reference, because copying them costs more than promoting them.</summary>
    private const int CopyLimitBytes = 4096;

    /// <summary>Buffers are rounded up to this size, so that a record can grow slightly.</summary>
    private const int BufferStepBytes = 64;

    /// <summary>The entries by token. Keys with the same token replace each other.</summary>
    private readonly Dictionary<ulong, Entry> _entries = [];

    /// <summary>The token of every entry, in the order in which eviction visits them.</summary>
    private readonly Queue<ulong> _clock = new();

    /// <summary>The approximate memory use.</summary>
    public long Bytes { get; private set; }

    /// <summary>Caches a promise, replacing any earlier one for the key.</summary>
    public void Keep(ReadOnlySpan<byte> rowKey, RegisterPromise promise)
    {
        var token = RowKey.TokenOf(rowKey).Value;
        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(_entries, token, out var isKnown);
        if (isKnown) Bytes -= entry.Bytes;
        else _clock.Enqueue(token);

        var key = rowKey[RowKey.TokenBytes..];
        var isCopied = promise.Record.Length <= CopyLimitBytes;
        var copied = isCopied ? promise.Record.AsSpan() : [];
        var capacity = (key.Length + copied.Length + BufferStepBytes - 1) / BufferStepBytes * BufferStepBytes;
        if (!isKnown || entry.Buffer.Length < capacity || entry.Buffer.Length > 2 * capacity) entry.Buffer = new byte[capacity];
        key.CopyTo(entry.Buffer);
        copied.CopyTo(entry.Buffer.AsSpan(key.Length));
        (entry.KeyLength, entry.CopiedLength, entry.LargeRecord) = (key.Length, copied.Length, isCopied ? null : promise.Record);
        (entry.RingEpoch, entry.Ballot, entry.IsRecent) = (promise.RingEpoch, promise.Ballot, isKnown);
        Bytes += entry.Bytes;
        while (Bytes > limitBytes) AdvanceClock();
    }

    /// <summary>Removes and returns the promise for a key; null if there is none.</summary>
    public RegisterPromise? Take(ReadOnlySpan<byte> rowKey)
    {
        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, RowKey.TokenOf(rowKey).Value);
        if (Unsafe.IsNullRef(ref entry) || entry.Ballot == default) return null;
        if (!entry.Buffer.AsSpan(0, entry.KeyLength).SequenceEqual(rowKey[RowKey.TokenBytes..])) return null;

        // Responses can refer to the record, so it must not share the buffer that the key's next promise overwrites.
        var record = entry.LargeRecord ?? entry.Buffer.AsSpan(entry.KeyLength, entry.CopiedLength).ToArray();
        var promise = new RegisterPromise(entry.RingEpoch, entry.Ballot, record);
        Bytes -= entry.LargeRecord?.Length ?? 0;
        (entry.Ballot, entry.LargeRecord, entry.IsRecent) = (default, null, true);
        return promise;
    }

    private void AdvanceClock()
    {
        var token = _clock.Dequeue();
        ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, token);
        if (entry.IsRecent)
        {
            entry.IsRecent = false;
            _clock.Enqueue(token);
            return;
        }

        Bytes -= entry.Bytes;
        _entries.Remove(token);
    }

    private struct Entry
    {
        /// <summary>The key, followed by the record unless that is <see cref="LargeRecord"/>.</summary>
        public byte[] Buffer;
        public byte[]? LargeRecord;
        public int KeyLength;
        public int CopiedLength;
        public long RingEpoch;

        /// <summary>The default once the promise has been taken.</summary>
        public Ballot Ballot;

        /// <summary>True if the key was written again since it was added, or since eviction last visited it.</summary>
        public bool IsRecent;

        public readonly long Bytes => EntryBytes + Buffer.Length + (LargeRecord?.Length ?? 0);
    }
}
