using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A replaced node's record of a key. It makes an import merge the row's versions instead of overwriting the key.</summary>
/// <remarks>
/// The field holds, in base64, a checksum of the row (8 bytes), <paramref name="IsForced"/> (1 byte) and the record. The checksum detects
/// edits. An edited value would be ignored, and under an edited key, the version vector would supersede unrelated writes.
/// </remarks>
/// <param name="Record">The encoded record.</param>
/// <param name="IsForced">True if the operator has asked for the record although the cluster may have deleted the key since.</param>
internal sealed record SalvagedRecord(ReadOnlyMemory<byte> Record, bool IsForced)
{
    public const string FieldName = "salvagedRecord";

    private const int HeaderBytes = sizeof(ulong) + 1;

    /// <exception cref="FormatException">The field does not belong to this row.</exception>
    public static SalvagedRecord Decode(byte[] field, KvRow row)
    {
        if (field.Length > HeaderBytes)
        {
            var salvaged = new SalvagedRecord(field.AsMemory(HeaderBytes), IsForced: field[HeaderBytes - 1] == 1);
            if (salvaged.ChecksumOf(row) == BinaryPrimitives.ReadUInt64LittleEndian(field)) return salvaged;
        }

        throw new FormatException($"a salvaged record cannot be merged after an edit; to overwrite the key, remove \"{FieldName}\"");
    }

    public byte[] Encode(KvRow row)
    {
        var field = new byte[HeaderBytes + Record.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(field, ChecksumOf(row));
        field[HeaderBytes - 1] = IsForced ? (byte)1 : (byte)0;
        Record.CopyTo(field.AsMemory(HeaderBytes));
        return field;
    }

    public KvRequest CompareRequest(byte[] key) => RequestOf("compare", key);

    public KvRequest MergeRequest(byte[] key) => RequestOf("merge", key);

    private KvRequest RequestOf(string verb, byte[] key) => new()
    {
        Method = HttpMethod.Post,
        Target = "/cluster/salvage:" + verb,
        ContentType = "application/json",
        Body = ApiJson.Serialize(
            new SalvageBody { Key64 = Convert.ToBase64String(key), Record64 = Convert.ToBase64String(Record.Span), Force = IsForced }),
    };

    private ulong ChecksumOf(KvRow row)
    {
        var hash = new XxHash3();
        hash.Append(row.Key);
        hash.Append(Record.Span);
        foreach (var version in row.Versions)
        {
            hash.Append(version.Value.AsSpan());
            var metadata = FormattableString.Invariant($"|{version.ContentType}|{version.ExpiresAt?.ToUnixTimeMilliseconds()}|");
            hash.Append(System.Text.Encoding.UTF8.GetBytes(metadata));
        }

        return hash.GetCurrentHashAsUInt64();
    }
}
