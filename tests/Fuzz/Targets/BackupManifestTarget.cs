extern alias cli;

using AkkaKv.Protocol;
using cli::AkkaKv.Cli;

namespace AkkaKv.Fuzz;

/// <summary>A backup manifest. The input is parsed as a whole file, and its second line is also parsed without the checksum.</summary>
internal sealed class BackupManifestTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds()
    {
        var ring = GoldenFiles.Hex("ring-document-v1").Single();
        var file = StoredFile.Of("data"u8);
        var first = new BackupSegment { First = 0, Last = 99, Keys = 2, KeyBytes = 200, Digest = 5, Data = file, Index = file };
        var checkpoint = new BackupManifest
        {
            Id = "000002-20260102T030405Z",
            ClusterId = RingCodec.Decode(ring).ClusterId,
            StartedAt = DateTimeOffset.UnixEpoch,
            CheckpointedAt = DateTimeOffset.UnixEpoch,
            HighestRevision = 7,
            Ring = ring,
            Segments = [first],
        };
        yield return ManifestCodec.Encode(checkpoint);
        yield return ManifestCodec.Encode(checkpoint with
        {
            ParentId = "000001-20260101T030405Z",
            CheckpointedAt = null,
            CompletedAt = DateTimeOffset.UnixEpoch,
            Segments = [first, first with { First = 100, Last = ulong.MaxValue, Data = null, Index = null }],
        });
    }

    public override bool Run(byte[] input)
    {
        var isValidFile = TryParse(() => Decode(input), out _);
        if (!TryParse(() => ManifestCodec.DecodeJson(input.AsSpan(Array.IndexOf(input, (byte)'\n') + 1)), out var manifest))
        {
            Assert.False(isValidFile);
            return false;
        }

        AssertRoundTrip(manifest, decoded => ManifestCodec.Encode(decoded), bytes => Decode(bytes));
        Assert.True(manifest is { Keys: >= 0, KeyBytes: >= 0, StoredBytes: >= 0 });
        // These become parts of paths, which must stay inside the backup target.
        foreach (var name in manifest.Files.Select(file => file.Sha256).Append(manifest.Id).Append(manifest.ParentId ?? manifest.Id))
            Assert.Matches(@"\A[0-9A-Za-z-]+\z", name);
        return true;
    }

    private static BackupManifest Decode(ReadOnlySpan<byte> file) => ManifestCodec.DecodeJson(ManifestCodec.BodyOf(file, out _));
}
