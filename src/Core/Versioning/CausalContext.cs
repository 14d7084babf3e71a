using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>The versions of one key that a reader has seen. Clients carry it as an opaque token (<see cref="ContextSeal"/>).</summary>
/// <param name="Vector">Everything that the reader has seen of the key.</param>
/// <param name="KeyToken">The token of the key.</param>
/// <param name="PurgeNumber">The partition's purge number at the time of the read.</param>
internal sealed record CausalContext(VersionVector Vector, Token KeyToken, ulong PurgeNumber)
{
    /// <summary>
    /// In the response to a write that left siblings, the dot of that write; otherwise the default. The vector cannot include it, because
    /// an entry also covers the earlier dots of its actor, which may belong to siblings that the writer has not seen.
    /// </summary>
    internal Dot OwnDot { get; init; }

    /// <summary>True if a strong key issued the context. It then has a revision in place of the purge number, and no vector.</summary>
    internal bool IsRevision => Vector.IsEmpty && OwnDot == default && PurgeNumber > 0;

    /// <summary>The context of a key without a record. Unlike a write without a context, a write with it supersedes nothing.</summary>
    internal static CausalContext OfMissingKey(Token key) => new(VersionVector.Empty, key, 0);
}

/// <summary>The result of opening a context token.</summary>
internal enum ContextVerdict
{
    /// <summary>This cluster issued the token for this key.</summary>
    Genuine,

    /// <summary>This cluster did not issue the token, or it is corrupt or too long.</summary>
    Forged,

    /// <summary>This cluster issued the token for another key.</summary>
    OtherKey,

    /// <summary>This cluster issued the token, but it refers to a replica that only a newer ring lists.</summary>
    NewerRing,
}

/// <summary>
/// Creates and verifies context tokens. A token is signed with the ring's context key, which clients never receive. A valid token was
/// therefore issued by a node of this cluster for the key that it identifies.
/// </summary>
/// <remarks>
/// Layout: version (1 byte, 1); key token (8 bytes, little-endian); then as varints the purge number, the number of entries, and for each
/// entry the index of the replica in the ring's list of members, epoch and counter; optionally <see cref="CausalContext.OwnDot"/> in the
/// form of an entry; then the first 8 bytes of HMAC-SHA-256 over everything before. The index 2^32 - 1 denotes
/// <see cref="VersionActor.Restore"/>.
/// </remarks>
internal sealed class ContextSeal
{
    /// <summary>The maximum token size in bytes, enough for over 200 entries.</summary>
    public const int MaximumBytes = 4096;

    internal const byte FormatVersion = 1;
    internal const int ChecksumBytes = 8;

    private const uint RestoreIndex = uint.MaxValue;

    /// <summary>The maximum combined size of the version, key token, purge number and entry count.</summary>
    private const int HeadBytes = 1 + 8 + 10 + 5;

    /// <summary>The size of the token for <see cref="CausalContext.OfMissingKey"/>.</summary>
    private const int MinimumBytes = 1 + 8 + 2 + ChecksumBytes;

    /// <summary>The maximum size of an entry: index, epoch and counter.</summary>
    private const int EntryBytes = 5 + 5 + 10;

    /// <summary>A keyed HMAC per thread, because setting the key costs as much as computing a checksum.</summary>
    [ThreadStatic]
    private static (byte[] Key, IncrementalHash Hash) _checksums;

    private readonly byte[] _key;
    private readonly ImmutableArray<ReplicaId> _replicas;

    /// <summary>The inverse of the list, which keeps growing because it includes all former members.</summary>
    private readonly Dictionary<ulong, uint> _indexes;

    /// <summary>Creates a seal from the ring's context key and its append-only list of replica IDs.</summary>
    public ContextSeal(ReadOnlySpan<byte> key, ImmutableArray<ReplicaId> replicas)
    {
        _key = key.ToArray();
        _replicas = replicas;
        _indexes = new Dictionary<ulong, uint>(replicas.Length);
        for (var index = 0; index < replicas.Length; index++) _indexes.TryAdd(replicas[index].Value, (uint)index);
    }

    /// <summary>True if the ring lists all replicas of a vector; a vector from a newer ring may have others.</summary>
    public bool Knows(VersionVector vector) => Knows(vector.Entries.AsSpan());

    /// <inheritdoc cref="Knows(VersionVector)"/>
    internal bool Knows(ReadOnlySpan<VectorEntry> vector)
    {
        foreach (var entry in vector)
        {
            if (IndexOf(entry.Actor) is null) return false;
        }

        return true;
    }

    /// <summary>Creates the token for a context.</summary>
    public ReadOnlyMemory<byte> Seal(CausalContext context)
    {
        var entries = context.Vector.Entries;
        var longest = BufferBytesFor(entries.Length + 1);
        var buffer = longest <= 1024 ? stackalloc byte[longest] : new byte[longest];
        return buffer[..Seal(entries.AsSpan(), context.KeyToken, context.PurgeNumber, buffer, context.OwnDot)].ToArray();
    }

    /// <summary>True if there is no token, or if it has the length of a missing key's. Does not verify it.</summary>
    internal static bool CoversNothing(ReadOnlyMemory<byte> token) => token.Length is 0 or MinimumBytes;

    /// <summary>The space needed to create the token for a vector with this many entries.</summary>
    internal static int BufferBytesFor(int entries) => HeadBytes + (entries * EntryBytes) + HMACSHA256.HashSizeInBytes;

    /// <summary>Writes a token into a buffer of <see cref="BufferBytesFor"/>, and returns its length.</summary>
    internal int Seal(ReadOnlySpan<VectorEntry> entries, Token key, ulong purgeNumber, Span<byte> buffer, Dot ownDot = default)
    {
        buffer[0] = FormatVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[1..], key.Value);
        var length = 1 + sizeof(ulong);
        Append(buffer, purgeNumber, ref length);
        Append(buffer, (ulong)entries.Length, ref length);
        foreach (var entry in entries) Append(buffer, entry, ref length);
        if (ownDot != default) Append(buffer, new VectorEntry(ownDot.Actor, ownDot.Counter), ref length);
        Hash(buffer[..length], buffer[length..]);
        return length + ChecksumBytes;
    }

    /// <summary>Verifies and decodes the token in a request for a key.</summary>
    public ContextVerdict Open(ReadOnlyMemory<byte> token, Token key, out CausalContext context)
    {
        context = new CausalContext(VersionVector.Empty, key, 0);
        if (token.Length is < MinimumBytes or > MaximumBytes || token.Span[0] != FormatVersion) return ContextVerdict.Forged;

        var body = token[..^ChecksumBytes].ToArray();
        Span<byte> checksum = stackalloc byte[HMACSHA256.HashSizeInBytes];
        Hash(body, checksum);
        if (!CryptographicOperations.FixedTimeEquals(checksum[..ChecksumBytes], token.Span[^ChecksumBytes..])) return ContextVerdict.Forged;

        try
        {
            return Read(new CodedInputStream(body, 1, body.Length - 1), key, ref context);
        }
        catch (InvalidProtocolBufferException)
        {
            // The signature is valid, but no node writes such a token.
            return ContextVerdict.Forged;
        }
    }

    private ContextVerdict Read(CodedInputStream input, Token key, ref CausalContext context)
    {
        var sealedKey = new Token(input.ReadFixed64());
        if (sealedKey != key) return ContextVerdict.OtherKey;
        var purgeNumber = input.ReadUInt64();
        var entries = new List<VectorEntry>();
        for (var left = input.ReadUInt32(); left > 0; left--)
        {
            if (ReadEntry(input) is not { } entry) return ContextVerdict.NewerRing;
            entries.Add(entry);
        }

        if ((input.IsAtEnd ? default(VectorEntry) : ReadEntry(input)) is not { } own) return ContextVerdict.NewerRing;
        context = new CausalContext(VersionVector.OfOwned([.. entries]), key, purgeNumber) { OwnDot = new Dot(own.Actor, own.Counter) };
        return ContextVerdict.Genuine;
    }

    /// <summary>Returns null if only a newer ring lists the entry's replica.</summary>
    private VectorEntry? ReadEntry(CodedInputStream input)
    {
        var (index, epoch, counter) = (input.ReadUInt32(), input.ReadUInt32(), input.ReadUInt64());
        if (index >= _replicas.Length && index != RestoreIndex) return null;
        var replica = index == RestoreIndex ? VersionActor.Restore : _replicas[(int)index];
        return new VectorEntry(epoch == 0 ? VersionActor.Agreement : new VersionActor(replica, epoch), counter);
    }

    private void Append(Span<byte> buffer, VectorEntry entry, ref int length)
    {
        if (IndexOf(entry.Actor) is not { } index)
            throw new InvalidOperationException($"A stored vector refers to replica {entry.Actor.Replica}, which is not in the ring.");
        Append(buffer, index, ref length);
        Append(buffer, entry.Actor.Epoch, ref length);
        Append(buffer, entry.Counter, ref length);
    }

    /// <summary>The index that stands for an actor's replica in a token; null if the ring does not list the replica.</summary>
    private uint? IndexOf(VersionActor actor)
    {
        // Epoch 0 denotes the agreement actor, regardless of the index.
        if (actor == VersionActor.Agreement) return 0;
        if (actor.Replica == VersionActor.Restore) return RestoreIndex;
        return _indexes.TryGetValue(actor.Replica.Value, out var index) ? index : null;
    }

    private void Hash(ReadOnlySpan<byte> text, Span<byte> checksum)
    {
        if (_checksums.Hash is null || !_checksums.Key.AsSpan().SequenceEqual(_key))
        {
            _checksums.Hash?.Dispose();
            _checksums = (_key, IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, _key));
        }

        _checksums.Hash.AppendData(text);
        _checksums.Hash.GetHashAndReset(checksum);
    }

    private static void Append(Span<byte> buffer, ulong number, ref int length)
    {
        for (; number >= 0x80; number >>= 7) buffer[length++] = (byte)(number | 0x80);
        buffer[length++] = (byte)number;
    }
}
