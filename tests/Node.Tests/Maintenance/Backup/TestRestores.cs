using System.Buffers;
using System.Text;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Restore requests and chunks from a cluster that does not exist.</summary>
internal static class TestRestores
{
    public static DateTimeOffset TakenAt { get; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static RingDocument Ring(params (string Prefix, ConflictPolicy Policy)[] rules) =>
        RuleChange.Marked(Rings.Of(new(1), new(2), new(3)) with
        {
            ConflictRules = [.. rules.Select(rule => new ConflictRule([.. Encoding.UTF8.GetBytes(rule.Prefix)], rule.Policy))],
        });

    public static RestoreRequest Request(RingDocument? source = null, string prefix = "", bool overwrite = false) =>
        new("000001-20260101T000000Z", source ?? Ring(), TakenAt, HighestRevision: 0, [.. Encoding.UTF8.GetBytes(prefix)], overwrite);

    public static string BodyOf(RestoreRequest request) => Encoding.UTF8.GetString(ApiJson.Serialize(new RestoreBody
    {
        BackupId = request.BackupId,
        TakenAt = request.TakenAt,
        Ring64 = Convert.ToBase64String(RingCodec.Encode(request.Source)),
        HighestRevision = request.HighestRevision,
        Prefix64 = Convert.ToBase64String(request.Prefix.AsSpan()),
        Overwrite = request.Overwrite,
        SkipExisting = request.SkipExisting,
    }));

    /// <summary>A record whose values were written concurrently, on different replicas.</summary>
    public static Record RecordOf(params string[] values) => RecordOf(firstReplica: 1, values);

    public static Record RecordOf(ulong firstReplica, params string[] values) => values
        .Select((value, index) => Record.Write(null, VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(new ReplicaId(firstReplica + (ulong)index), 1), 7),
            WriteId = new WriteId(Guid.NewGuid(), 1),
            Timestamp = HybridTimestamp.Of(TakenAt.ToUnixTimeMilliseconds()),
            ContentType = "text/plain",
            Value = Encoding.UTF8.GetBytes(value),
        }))
        .Aggregate(Record.Merge);

    public static byte[] Chunk(params IEnumerable<(string Key, Record Record)> rows)
    {
        var entries = new ArrayBufferWriter<byte>();
        var encoded = rows.Select(row => new BackupRow(Encoding.UTF8.GetBytes(row.Key), RecordCodec.Encode(row.Record)));
        foreach (var row in encoded.OrderBy(row => Token.Of(row.Key.Span))) BackupEntry.Write(entries, Token.Of(row.Key.Span).Value, [row]);
        return entries.WrittenSpan.ToArray();
    }
}
