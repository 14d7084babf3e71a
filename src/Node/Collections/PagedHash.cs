using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A large hash. Each field has a sequence number, so that the whole hash still reads in insertion order.</summary>
internal sealed class PagedHash(StoredCollection collection) : IHash
{
    /// <summary>A field takes less than four times as much space in a leaf as in JSON.</summary>
    private const int LargestExpansion = 4;

    public MemberIndex Members => new(collection);

    public int Count => int.CreateSaturating(collection.Count);

    public IEnumerable<HashField> Fields => InOrder(Members.ReadAll());

    private ulong UnusedSequence => collection.Metadata.IsEmpty ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(collection.Metadata.Span);

    public static IEnumerable<HashField> InOrder(List<TreeEntry> members) => members.OrderBy(SequenceOf).Select(Decode);

    /// <summary>The place of a member from the <see cref="MemberIndex"/> in the order of insertion.</summary>
    public static ulong SequenceOf(TreeEntry member) => new WireReader(member.Value).Varint() >> 1;

    /// <summary>Converts a member and its data from the <see cref="MemberIndex"/>.</summary>
    public static HashField Decode(TreeEntry member)
    {
        var reader = new WireReader(member.Value);
        var isLiteral = (reader.Varint() & 1) != 0;
        return new HashField(member.Key, member.Value[reader.Position..]) { IsLiteral = isLiteral };
    }

    public bool TryGet(ReadOnlyMemory<byte> name, out ReadOnlyMemory<byte> value)
    {
        var data = Members.Get(name);
        value = data is null ? default : Decode(new(name, data.Value)).Value;
        return data is not null;
    }

    public bool Set(ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> value)
    {
        var previous = Members.Get(name);
        var sequence = previous is { } data ? new WireReader(data).Varint() >> 1 : NextSequence();
        Members.Change(previous is null ? ChangeKind.Add : ChangeKind.Replace, name, Encode(new(name, value), sequence));
        return previous is null;
    }

    /// <summary>Sets a field, and its place in the order of insertion. Fields that are added later follow it.</summary>
    public void SetAt(HashField field, uint sequence)
    {
        Members.Change(Members.Contains(field.Name) ? ChangeKind.Replace : ChangeKind.Add, field.Name, Encode(field, sequence));
        if (sequence >= UnusedSequence) SetUnusedSequence(sequence + 1UL);
    }

    public bool Remove(ReadOnlyMemory<byte> name) => Members.Remove(name);

    /// <summary>Fills an empty hash.</summary>
    public void Fill(IEnumerable<HashField> fields)
    {
        var numbered = fields.Select(field => (Field: field, Sequence: NextSequence()));
        Members.Fill(numbered, item => item.Field.Name, item => Encode(item.Field, item.Sequence));
    }

    /// <summary>The hash as one JSON object; null if that would exceed the limit.</summary>
    public byte[]? ToJson(int limitBytes)
    {
        if (collection.Tree.Root.Measure().Bytes > (long)LargestExpansion * limitBytes) return null;
        var hash = new HashValue();
        foreach (var field in Fields) hash.Set(field);
        return hash.Encode(limitBytes);
    }

    private byte[] Encode(HashField field, ulong sequence)
    {
        collection.CheckElementSize(field.Name.Length + field.Value.Length);
        Span<byte> header = stackalloc byte[10];
        var writer = new WireWriter(header);
        writer.Varint((sequence << 1) | (field.IsLiteral ? 1UL : 0));
        return [.. header[..writer.Length], .. field.Value.Span];
    }

    private ulong NextSequence()
    {
        var sequence = UnusedSequence;
        SetUnusedSequence(sequence + 1);
        return sequence;
    }

    private void SetUnusedSequence(ulong sequence)
    {
        var metadata = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(metadata, sequence);
        collection.Metadata = metadata;
    }
}
