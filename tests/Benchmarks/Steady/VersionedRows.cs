using System.Buffers.Binary;

namespace AkkaKv.Benchmarks;

/// <summary>Thrown when a read returns a row that no write can explain.</summary>
internal sealed class WrongRowException(string message) : Exception(message);

/// <summary>
/// The store's expected content. Each key has one writer that increments its version. A version's content (100 to 1,000 bytes, or a
/// deletion one time in 16) is derived from the seed, key and version. Reads can therefore detect wrong, lost and stale rows during writes:
/// a read must return a version between the last one acknowledged before it began and the last one submitted before it ended.
/// </summary>
internal sealed class VersionedRows(int rows, int seed)
{
    public const int ValueLimitBytes = 1_000;
    private const int ValueLeastBytes = 100;
    private const int DeletionEvery = 16;

    /// <summary>By key; written by the key's writer, read by any thread.</summary>
    private readonly int[] _handedIn = new int[rows];
    private readonly int[] _acknowledged = new int[rows];

    public int Count => rows;

    /// <summary>Returns the next version to submit. Called by the key's writer.</summary>
    public int HandIn(int row)
    {
        var version = _handedIn[row] + 1;
        Volatile.Write(ref _handedIn[row], version);
        return version;
    }

    /// <summary>Records that the store acknowledged the submitted version. Called by the key's writer.</summary>
    public void Acknowledge(int row) => Volatile.Write(ref _acknowledged[row], _handedIn[row]);

    /// <summary>Call this before a read, and pass the result to <see cref="Check"/>.</summary>
    public int Acknowledged(int row) => Volatile.Read(ref _acknowledged[row]);

    public bool IsDeletion(int row, int version) => version == 0 || Hash(row, version) % DeletionEvery == 0;

    /// <summary>Writes a version's value and returns its length.</summary>
    public int Value(int row, int version, Span<byte> value)
    {
        var state = Hash(row, version);
        var length = ValueLeastBytes + (int)((state >> 32) % (ValueLimitBytes - ValueLeastBytes + 1));
        value = value[..length];
        BinaryPrimitives.WriteInt32LittleEndian(value, version);

        // Half is random and half repeats that, so that blocks compress about as real ones do.
        var content = value[sizeof(int)..];
        var half = content[..(content.Length / 2)];
        new Random((int)state).NextBytes(half);
        half.CopyTo(content[half.Length..]);
        content[^1] = (byte)state;
        return length;
    }

    /// <summary>Checks a read's result against the version that was acknowledged when the read began.</summary>
    /// <exception cref="WrongRowException">No write explains the result.</exception>
    public void Check(int row, int acknowledged, ReadOnlyMemory<byte>? found, Span<byte> buffer)
    {
        var handedIn = Volatile.Read(ref _handedIn[row]);
        if (found is { } value)
            CheckValue(row, acknowledged, handedIn, value.Span, buffer);
        else if (!Enumerable.Range(acknowledged, handedIn - acknowledged + 1).Any(version => IsDeletion(row, version)))
            throw Wrong(row, acknowledged, handedIn, "absent");
    }

    private void CheckValue(int row, int acknowledged, int handedIn, ReadOnlySpan<byte> value, Span<byte> buffer)
    {
        if (value.Length < ValueLeastBytes)
            throw Wrong(row, acknowledged, handedIn, $"a value of {value.Length} bytes");

        var version = BinaryPrimitives.ReadInt32LittleEndian(value);
        if (version < acknowledged || version > handedIn || IsDeletion(row, version))
            throw Wrong(row, acknowledged, handedIn, $"version {version}");
        if (!value.SequenceEqual(buffer[..Value(row, version, buffer)]))
            throw Wrong(row, acknowledged, handedIn, $"bytes that do not match version {version}");
    }

    private WrongRowException Wrong(int row, int acknowledged, int handedIn, string found) =>
        new($"seed {seed}, key {row}: a read returned {found}; last acknowledged version {acknowledged}, last submitted {handedIn}");

    /// <summary>SplitMix64 (Steele, Lea and Flood, 2014) of seed, key and version.</summary>
    private ulong Hash(int row, int version)
    {
        var state = ((ulong)(uint)row << 32 | (uint)version) + (ulong)seed * 0x9E37_79B9_7F4A_7C15;
        state = (state ^ (state >> 30)) * 0xBF58_476D_1CE4_E5B9;
        state = (state ^ (state >> 27)) * 0x94D0_49BB_1331_11EB;
        return state ^ (state >> 31);
    }
}
