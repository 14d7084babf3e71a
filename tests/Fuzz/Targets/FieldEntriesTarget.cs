using System.Text;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Fuzz;

/// <summary>A stored record. Its index entries are derived in the write path, which must not throw whatever the record is.</summary>
internal sealed class FieldEntriesTarget : FuzzTarget
{
    private static readonly FieldIndex[] Indexes =
        [.. FieldReaderTarget.Paths.Take(3).Select((path, position) => new FieldIndex(position + 1, "index", [], path))];

    private readonly FieldEntries _entries = new();

    public override long FixedAllocationBytes => RecordTarget.PastBytes;

    public override long AllocationPerInputByte => 2_048;

    private static ReadOnlySpan<byte> Key => "key"u8;

    public override IEnumerable<byte[]> Seeds() =>
    [
        .. RecordTarget.GoldenRecords,
        RecordOf(Json("""{"a":{"b":["x",1,1.0,true]}}""")),
        RecordOf(Json("""{"a":1}""") with { ExpiresAtUnixMilliseconds = 5_000 }, Json("""{"a":[1,2]}"""), Json("7")),
        RecordOf(Json($"[{string.Join(',', Enumerable.Range(0, FieldIndex.MaximumTerms + 1))}]")),
        RecordOf(State(MergeableType.Counter, "12")),
        RecordOf(State(MergeableType.Set, """["x","y\n"]""")),
        RecordOf(State(MergeableType.Map, """{"a":{"b":2},"c":"x"}""") with { ExpiresAtUnixMilliseconds = 5_000 }),
        RecordOf(Json("""{"a":3}""") with { ContentType = MergeableType.Map.ContentType() }),
    ];

    public override bool Run(byte[] input)
    {
        var record = TryParse(() => RecordCodec.Decode(input), out var decoded) ? decoded : null;
        foreach (var index in Indexes)
        {
            var entries = _entries.Of(index, Key, input);
            AssertWellFormed(entries, index);
            if (record is null || entries.Exists(entry => IndexEntry.Unknown.Contains(entry.Key))) continue;
            foreach (var version in record.Siblings is [_] ? MergeableVersions.Render(record) : record.Siblings)
                AssertHasTerms(entries, index, version);
        }

        return record is not null;
    }

    private static void AssertWellFormed(List<KeyChange> entries, FieldIndex index)
    {
        Assert.InRange(entries.Count, 0, FieldIndex.MaximumTerms);
        Assert.InRange(entries.Sum(entry => entry.Key.Length), 0, FieldEntries.LimitBytes);
        Assert.True(entries.TrueForAll(entry => entry.IsAdded && entry.Index == index.Id && entry.IndexedKey.Span.SequenceEqual(Key)));
        Assert.True(entries.Zip(entries.Skip(1)).All(pair => KeyBounds.Compare(pair.First.Key, pair.Second.Key) < 0));
    }

    /// <summary>Each term that a reader sees has an entry, which lives at least as long as its value.</summary>
    private static void AssertHasTerms(List<KeyChange> entries, FieldIndex index, Sibling version)
    {
        if (version.IsTombstone) return;
        List<byte[]> terms = [];
        FieldReader.AddTerms(index.Path, version.Value.Span, terms);
        var lifetime = KeyLifetime.Until(version.ExpiresAtUnixMilliseconds ?? long.MaxValue);
        foreach (var term in terms)
        {
            var entry = entries.Find(candidate => IndexEntry.HasTerm(candidate.Key.Span, term));
            Assert.InRange(entry.Lifetime.Seconds, lifetime.Seconds, uint.MaxValue);
        }
    }

    private static Dot DotOf(int writer) => new(new VersionActor(new ReplicaId((ulong)writer + 1), 1), 1);

    private static Sibling Json(string json) =>
        new() { Dot = DotOf(0), WriteId = default, Timestamp = new HybridTimestamp(1), Value = Encoding.UTF8.GetBytes(json) };

    private static Sibling State(MergeableType type, string json) => Json(json) with
    {
        ContentType = type.ContentType(),
        Value = StateCodec.Encode(MergeableJson.TryParse(type, Encoding.UTF8.GetBytes(json), DotOf(0), new HybridTimestamp(1))!),
    };

    /// <summary>Encodes concurrent versions.</summary>
    private static byte[] RecordOf(params Sibling[] versions)
    {
        var siblings = versions.Select((version, writer) => version with { Dot = DotOf(writer) }).ToList();
        return RecordCodec.Encode(new Record(siblings.Aggregate(VersionVector.Empty, (seen, sibling) => seen.With(sibling.Dot)), siblings));
    }
}
