using System.Text;
using System.Text.Json;

namespace AkkaKv.Cli.Tests;

public sealed class ExportMarksTests
{
    [Theory]
    [InlineData("json", "last", false)]
    [InlineData("tsv", "last", false)]
    [InlineData("csv", "last", false)]
    [InlineData("csv", "last", true)]
    [InlineData("csv", "needs, quotes", false)]
    public async Task Export_that_is_cut_anywhere_should_not_import_as_a_success(string format, string lastKey, bool expires)
    {
        var whole = Export(format, lastKey, expires);
        var start = Array.IndexOf(whole, (byte)'\n');

        Assert.Equal(4, (await ReadSource.OfAsync(whole)).Rows.Count());
        for (var length = start; length < whole.Length - 1; length++)
            Assert.False(await IsSuccessAsync(whole[..length]), $"cut after {length} bytes: {Encoding.UTF8.GetString(whole[..length])}");
    }

    [Theory]
    [InlineData("json")]
    [InlineData("csv")]
    [InlineData("tsv")]
    public async Task Truncated_export_should_be_imported_only_on_request(string format)
    {
        var lines = Encoding.UTF8.GetString(Export(format)).Split('\n');
        var cut = string.Concat(lines.TakeWhile(line => !line.Contains("last", StringComparison.Ordinal)).Select(line => line + "\n"));

        Assert.Equal("Truncated", (await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(cut))).Error);
        Assert.Equal(3, (await ReadSource.OfAsync(cut, options: new ImportOptions { AllowsTruncated = true })).Rows.Count());
    }

    [Theory]
    [InlineData("json")]
    [InlineData("csv")]
    [InlineData("tsv")]
    public async Task Export_should_stay_complete_in_another_encoding(string format)
    {
        var text = Encoding.UTF8.GetString(Export(format)).Replace("\n", "\r\n", StringComparison.Ordinal);

        Assert.Equal("a=1 b c=1 d,e=1 last=1", (await ReadSource.OfAsync(Encoding.Unicode.GetBytes("\ufeff" + text))).Text);
    }

    [Fact]
    public async Task Json_export_should_stay_complete_if_it_is_concatenated_reordered_or_rewritten()
    {
        var lines = Encoding.UTF8.GetString(Export("json")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var rewritten = lines.Select(line => JsonSerializer.Serialize(JsonElement.Parse(line))).ToList();

        Assert.Equal(["""{"key":"a","value":"1"}""", """{"key":"last","value":"1"}"""], [rewritten[0], rewritten[^1]]);
        Assert.Equal(8, (await ReadSource.OfAsync(string.Join('\n', [.. lines, .. Enumerable.Reverse(lines)]))).Rows.Count());
        Assert.Equal(2, (await ReadSource.OfAsync(string.Join('\n', rewritten.Take(2)))).Rows.Count());
        await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(string.Join('\n', [.. lines[..2], .. lines])));
    }

    [Fact]
    public void Csv_marks_should_be_only_quotes() => Assert.Equal(
        "key,value,contentType,\"expiresAt\"\na,1,,\nb c,1,,\n\"d,e\",1,,\n\"last\",1,,\n", Encoding.UTF8.GetString(Export("csv")));

    [Theory]
    [InlineData("{\"key\": \"a\", \"value\": \"1\"       }\n")]
    [InlineData("\"key\",\"value\",\"contentType\",\"expiresAt\"\na,1,,\n")]
    [InlineData("key,value,contentType,expiresAt\na,1,,\n")]
    public async Task File_without_marks_should_be_complete(string text) => Assert.Equal("a=1", (await ReadSource.OfAsync(text)).Text);

    private static byte[] Export(string format, string lastKey = "last", bool expires = false)
    {
        using var file = new MemoryStream();
        var writer = RowWriter.Create(file, new RecordFormat(Enum.Parse<FormatKind>(format, ignoreCase: true)), takeFirst: false, isFile: true);
        foreach (var key in new[] { "a", "b c", "d,e", lastKey })
            writer.Write(new KvRow(Encoding.UTF8.GetBytes(key), [new KvVersion([(byte)'1'], null, null, expires ? ReadSource.Now.AddDays(1) : null)]));
        writer.Complete();
        return file.ToArray();
    }

    private static async Task<bool> IsSuccessAsync(byte[] bytes)
    {
        try
        {
            return (await ReadSource.OfAsync(bytes)).Records.TrueForAll(record => record.Error is null);
        }
        catch (CliException)
        {
            return false;
        }
    }
}
