using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class SalvagedRecordTests
{
    private static readonly KvVersion Value =
        new("plum"u8.ToArray(), null, "text/plain", DateTimeOffset.FromUnixTimeMilliseconds(4_000_000_000_123));

    private static readonly KvVersion Deletion = new(null, null, null);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Values_deletions_and_siblings_should_keep_their_record_and_export_mark(bool isForced)
    {
        foreach (var line in new[] { LineOf(isForced, Value), LineOf(isForced, Deletion), LineOf(isForced, Value, Deletion) })
        {
            var salvaged = Parse(line).Salvaged;

            Assert.NotNull(salvaged);
            Assert.Equal(("record", isForced), (Encoding.UTF8.GetString(salvaged.Record.Span), salvaged.IsForced));
            Assert.Equal(ExportMark.First, ExportMarks.OfJsonLine(Encoding.UTF8.GetBytes(line)));
        }
    }

    [Theory]
    [InlineData("cart", "other")]
    [InlineData("plum", "pear")]
    [InlineData("text/plain", "text/html")]
    public void Edited_line_should_be_rejected_unless_its_record_is_ignored(string original, string edited)
    {
        var line = LineOf(isForced: false, Value).Replace(original, edited, StringComparison.Ordinal);

        Assert.Contains("after an edit", Assert.Throws<FormatException>(() => Parse(line)).Message, StringComparison.Ordinal);
        Assert.Null(Parse(line, SalvagedRecord.FieldName).Salvaged);
    }

    private static KvRow Parse(string line, params string[] ignored) => JsonRecord.Parse(
        Encoding.UTF8.GetBytes(line), new RecordFields(TimeProvider.System) { Options = new() { IgnoredFields = [.. ignored] } }).Row;

    /// <summary>The first line of an export of several rows.</summary>
    private static string LineOf(bool isForced, params KvVersion[] versions)
    {
        using var stream = new MemoryStream();
        var writer = RowWriter.Create(stream, RecordFormat.Json, takeFirst: false);
        var row = new KvRow("cart"u8.ToArray(), versions) { Salvaged = new SalvagedRecord("record"u8.ToArray(), isForced) };
        writer.Write(row);
        writer.Write(row);
        writer.Complete();
        return Encoding.UTF8.GetString(stream.ToArray()).Split('\n')[0];
    }
}
