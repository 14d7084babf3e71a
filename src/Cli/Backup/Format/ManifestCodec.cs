using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Cli;

/// <summary>Encodes and validates manifests: a line with the format version and a checksum, followed by JSON.</summary>
internal static class ManifestCodec
{
    /// <summary>Enough for about 800,000 segments, or 6 TiB of keys and records.</summary>
    public const int MaximumBytes = 256 * 1024 * 1024;

    private const string Magic = "AKKAKV-BACKUP";
    private const string PlainVersion = "1";

    /// <summary>Differs in length, so that a damaged byte cannot turn one version into the other.</summary>
    private const string EncryptedVersion = "1-encrypted";

    private const int LongestHeader = 100;

    /// <summary>Bounds a segment's totals, so that their sums cannot overflow.</summary>
    private const long LargestTotal = 1L << 56;

    /// <param name="manifest">The manifest.</param>
    /// <param name="encrypt">Encrypts the JSON; null to store it as it is.</param>
    public static byte[] Encode(BackupManifest manifest, Func<byte[], byte[]>? encrypt = null)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(manifest, ManifestJsonContext.Default.BackupManifest);
        var (version, body) = encrypt is null ? (PlainVersion, json) : (EncryptedVersion, encrypt(json));
        return [.. Encoding.ASCII.GetBytes($"{Magic} {version} {StoredFile.Of(body).Sha256}\n"), .. body];
    }

    /// <summary>Checks the first line, and returns the part after it.</summary>
    /// <exception cref="InvalidDataException">The bytes are not an intact manifest of a supported version.</exception>
    public static ReadOnlySpan<byte> BodyOf(ReadOnlySpan<byte> bytes, out bool isEncrypted)
    {
        var end = bytes[..Math.Min(bytes.Length, LongestHeader)].IndexOf((byte)'\n');
        if (end < 0 || Encoding.ASCII.GetString(bytes[..end]).Split(' ') is not [Magic, var version, var checksum])
            throw new InvalidDataException("it is not a backup manifest");
        if (version is not (PlainVersion or EncryptedVersion))
            throw new InvalidDataException("its format version is unknown; if a newer release wrote it, use that release");
        isEncrypted = version == EncryptedVersion;
        var body = bytes[(end + 1)..];
        return StoredFile.Of(body).Sha256 == checksum ? body : throw new InvalidDataException("it does not match its checksum");
    }

    /// <summary>Decodes the unencrypted part after the first line.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid manifest.</exception>
    public static BackupManifest DecodeJson(ReadOnlySpan<byte> json)
    {
        BackupManifest manifest;
        try
        {
            manifest = JsonSerializer.Deserialize(json, ManifestJsonContext.Default.BackupManifest)
                ?? throw new InvalidDataException("it is empty");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"its JSON is invalid: {e.Message}", e);
        }

        if (!BackupId.IsValid(manifest.Id)) throw new InvalidDataException("its ID is invalid");
        if (manifest.ParentId is { } parent && (!BackupId.IsValid(parent) || BackupId.Order.Compare(parent, manifest.Id) >= 0))
            throw new InvalidDataException("its parent is not an earlier backup");
        if (manifest.DecodeRing().ClusterId != manifest.ClusterId) throw new InvalidDataException("its ring is from another cluster");
        CheckSegments(manifest);
        return manifest;
    }

    /// <exception cref="InvalidDataException">The segments are invalid, or a completed backup lacks some.</exception>
    public static void CheckSegments(BackupManifest manifest)
    {
        // One past the last token does not fit in 64 bits.
        var (next, covered, total) = (UInt128.Zero, UInt128.Zero, Int128.Zero);
        foreach (var segment in manifest.Segments)
        {
            if (segment is null || segment.First < next || segment.Last < segment.First)
                throw new InvalidDataException("its segments overlap or are out of order");
            if (segment.Keys < 0 || segment.KeyBytes < 0 || (total += (Int128)segment.Keys + segment.KeyBytes) > LargestTotal)
                throw new InvalidDataException("a segment's totals are out of range");
            if (segment.Data is null != segment.Index is null) throw new InvalidDataException("a segment has only one of its two files");
            if (segment.Files.Any(file => !StoredFile.IsChecksum(file.Sha256) || file.Bytes is <= 0 or > SegmentFile.MaximumBytes))
                throw new InvalidDataException("a file's checksum or size is invalid");
            next = (UInt128)segment.Last + 1;
            covered += next - segment.First;
        }

        if (manifest.CompletedAt is not null && covered != UInt128.One << 64)
            throw new InvalidDataException("its segments do not cover all tokens");
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    AllowDuplicateProperties = false)]
[JsonSerializable(typeof(BackupManifest))]
internal sealed partial class ManifestJsonContext : JsonSerializerContext;
