using System.Buffers.Binary;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>
/// The cluster's expected content, in four bytes per row. A key is derived from the row number, and an incompressible value from the row
/// number and a version. Each row has one writer at a time, so a read must return a version between the last one that was acknowledged
/// before the read began and the last one that was submitted before it ended. Thread-safe.
/// </summary>
/// <param name="capacity">The number of rows.</param>
/// <param name="valueBytes">The mean size of a value.</param>
/// <param name="spreadBytes">The sizes are uniformly distributed, up to this far from the mean.</param>
internal sealed class LargeRows(int capacity, int valueBytes, int spreadBytes)
{
    public const int KeyBytes = 16;
    public const int MinimumValueBytes = sizeof(ulong);
    public const int KeysPerPrefix = 10;

    /// <summary>The first rows form this many groups that share a prefix. All other keys are uniformly random.</summary>
    public const int Prefixes = 100;

    private const ulong Golden = 0x9E37_79B9_7F4A_7C15;
    private const int Writing = 1;
    private const int Retried = 2;
    private const int Removed = 4;
    private const int FlagBits = 3;

    /// <summary>Each row's acknowledged version, above its flags. Version 0 means that the row was never written.</summary>
    private readonly int[] _states = new int[capacity];

    /// <summary>The mean size of a key and its value.</summary>
    public int RowBytes => KeyBytes + valueBytes;

    public static byte[] Key(int row)
    {
        var isGrouped = row < Prefixes * KeysPerPrefix;
        var key = new byte[KeyBytes];
        Mix((ulong)(isGrouped ? row - (row % KeysPerPrefix) : row) + 1).TryFormat(key, out _, "x16", null);
        // These letters are not hexadecimal digits, so a grouped key cannot equal any other key.
        if (isGrouped)
            key[^1] = (byte)('g' + (row % KeysPerPrefix));
        return key;
    }

    public byte[] Value(int row, int version)
    {
        var value = GC.AllocateUninitializedArray<byte>(BytesOf(row));
        Fill(row, version, value);
        return value;
    }

    /// <summary>Claims a row for one write. Fails if the row already has a writer.</summary>
    public bool TryBeginWrite(int row, out int version)
    {
        var state = Interlocked.Or(ref _states[row], Writing);
        version = (state >> FlagBits) + 1;
        return (state & Writing) == 0;
    }

    /// <summary>Records that an attempt failed. It may still have been applied, and can then appear as a sibling.</summary>
    public void MarkRetried(int row) => Interlocked.Or(ref _states[row], Retried);

    /// <summary>Records an acknowledged write. A write that is never acknowledged keeps its claim, so both versions stay valid.</summary>
    public void EndWrite(int row, int version) => Volatile.Write(ref _states[row], (version << FlagBits) | (_states[row] & Retried));

    /// <summary>Records that a row was deleted or has expired. The row must have no reads or writes in flight.</summary>
    public void MarkRemoved(int row) => Interlocked.Or(ref _states[row], Removed);

    /// <summary>Call this before a read, and pass the result to <see cref="Check"/>.</summary>
    public int Acknowledged(int row) => Volatile.Read(ref _states[row]) >> FlagBits;

    /// <summary>True if nothing but the row's first version was ever submitted.</summary>
    public bool IsOriginal(int row) => Volatile.Read(ref _states[row]) == 1 << FlagBits;

    /// <summary>Returns what is wrong with a read's result, or null if it is correct.</summary>
    /// <param name="row">The row that was read.</param>
    /// <param name="acknowledged">The acknowledged version when the read began.</param>
    /// <param name="found">The versions that the read returned; empty if the key was not found.</param>
    public string? Check(int row, int acknowledged, ReadOnlySpan<VersionedValue> found)
    {
        var state = Volatile.Read(ref _states[row]);
        var submitted = (state >> FlagBits) + (state & Writing);
        var isRemoved = (state & Removed) != 0;
        var oldestAllowed = (state & Retried) != 0 ? 1 : isRemoved ? int.MaxValue : acknowledged;
        var isCurrent = found.IsEmpty && (isRemoved || acknowledged == 0);
        foreach (var sibling in found)
        {
            if (sibling.IsDeleted)
            {
                if (!isRemoved)
                    return "a tombstone, although the key was not deleted";
                isCurrent = true;
                continue;
            }

            var version = VersionOf(row, submitted, sibling.Value.Span);
            if (version == 0)
                return $"{sibling.Value.Length} bytes that were never written to this key";
            if (version < oldestAllowed)
                return isRemoved ? "a value that was deleted or has expired" : $"version {version} instead of {acknowledged}";
            isCurrent |= !isRemoved && version >= acknowledged;
        }

        return isCurrent ? null : found.IsEmpty ? $"no value instead of version {acknowledged}" : "only outdated values";
    }

    /// <summary>The same check for a store without siblings.</summary>
    public bool IsCurrent(int row, int acknowledged, ReadOnlySpan<byte> value) =>
        VersionOf(row, newest: Acknowledged(row) + 1, value) >= Math.Max(1, acknowledged);

    private int BytesOf(int row) => valueBytes - spreadBytes + (int)(Mix(~(ulong)row) % (ulong)((2 * spreadBytes) + 1));

    /// <summary>The version that has this value, or 0 if there is none.</summary>
    private int VersionOf(int row, int newest, ReadOnlySpan<byte> value)
    {
        if (value.Length != BytesOf(row))
            return 0;
        var expected = value.Length <= 16_384 ? stackalloc byte[value.Length] : new byte[value.Length];
        for (var version = newest; version > 0; version--)
        {
            Fill(row, version, expected);
            if (value.SequenceEqual(expected))
                return version;
        }

        return 0;
    }

    private static void Fill(int row, int version, Span<byte> value)
    {
        var state = Mix(((ulong)row << 32) | (uint)version);
        foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(value))
            word = Mix(state += Golden);
        if (value.Length % sizeof(ulong) != 0)
            BinaryPrimitives.WriteUInt64LittleEndian(value[^sizeof(ulong)..], Mix(state + Golden));
    }

    /// <summary>The output function of SplitMix64 (Steele, Lea and Flood, 2014), which is a bijection.</summary>
    private static ulong Mix(ulong state)
    {
        state = (state ^ (state >> 30)) * 0xBF58_476D_1CE4_E5B9;
        state = (state ^ (state >> 27)) * 0x94D0_49BB_1331_11EB;
        return state ^ (state >> 31);
    }
}
