using System.IO.Compression;
using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class InputTextTests
{
    private const string Lines = "name\tZoë\ncity\tRome\n";

    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-8", false)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-32", true)]
    public async Task Import_should_read_utf8_or_follow_the_byte_order_mark(string encoding, bool hasMark)
    {
        foreach (var text in new[] { Lines, "key;value\r\nname;Zoë\r\ncity;Rome\r\n", "{\"key\":\"name\",\"value\":\"Zoë\"}\n{\"key\":\"city\",\"value\":\"Rome\"}" })
        {
            var bytes = Encoding.GetEncoding(encoding).GetBytes(hasMark ? "\ufeff" + text : text);
            Assert.Equal("name=Zoë city=Rome", (await ReadSource.OfAsync(bytes)).Text);
        }
    }

    [Theory]
    [InlineData("utf-16le", "file")]
    [InlineData("utf-16be", "keys.tsv")]
    [InlineData("utf-16be", "table.csv")]
    public async Task Utf16_without_a_byte_order_mark_should_need_the_encoding_option(string name, string file)
    {
        var encoding = TextEncoding.Named(name);
        var bytes = encoding.GetBytes(Lines);

        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(bytes, file));

        Assert.Contains("UTF-16 without a byte order mark", refused.Message, StringComparison.Ordinal);
        Assert.Contains($"--encoding {name}", refused.NextStep, StringComparison.Ordinal);
        Assert.Equal("name=Zoë city=Rome", (await ReadSource.OfAsync(bytes, options: new ImportOptions { Encoding = encoding })).Text);
    }

    [Fact]
    public async Task Invalid_text_should_be_an_error_that_names_the_encoding_option()
    {
        byte[] unpairedSurrogate = [.. Encoding.Unicode.GetBytes("\ufeffname\t"), 0x00, 0xd8, .. Encoding.Unicode.GetBytes("x\n")];

        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(unpairedSurrogate));

        Assert.Contains("--encoding", refused.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_read_a_specified_encoding()
    {
        var read = await ReadSource.OfAsync(Encoding.Latin1.GetBytes(Lines), options: new ImportOptions { Encoding = TextEncoding.Named("windows-1252") });

        Assert.Equal("name=Zoë city=Rome", read.Text);
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => TextEncoding.Named("klingon")).ExitCode);
    }

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(1)]
    public async Task Import_should_read_compressed_input_from_files_and_slow_pipes(int step)
    {
        byte[][] files =
        [
            Gzip(Lines), Zstd(Lines), [.. Gzip("name\tZoë\n"), .. Gzip("city\tRome\n")], [.. Zstd("name\tZoë\n"), .. Zstd("city\tRome\n")],
        ];
        foreach (var bytes in files)
            Assert.Equal("name=Zoë city=Rome", (await ReadSource.OfAsync(bytes, wrap: stream => new Pipe(stream, step))).Text);
    }

    [Fact]
    public async Task Import_should_notice_that_the_end_of_a_compressed_file_is_missing()
    {
        var text = string.Concat(Enumerable.Range(0, 20_000).Select(number => $"key{number}\t{number}\n"));
        foreach (var whole in new[] { Gzip(text), Zstd(text) })
        {
            foreach (var cut in new[] { whole.Length / 2, 1 })
            {
                var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(whole[..^cut]));
                Assert.Contains("compressed data", refused.Message, StringComparison.Ordinal);
            }
        }
    }

    [Theory]
    [InlineData("REDIS0010\u00fa\tredis-ver", "a Redis snapshot (RDB)", "import --redis")]
    [InlineData("VALKEY080\u00fa\nvalkey-ver", "a Redis snapshot (RDB)", "import --redis")]
    [InlineData("#TS:1798584596\r\n*12\r\n$4\r\nHSET\r\n", "a Redis append-only file (AOF)", "import --redis")]
    [InlineData("*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n", "a Redis append-only file (AOF)", "import --redis")]
    [InlineData("SQLite format 3\0\u0010", "an SQLite database", "--sql")]
    [InlineData("PK\u0003\u0004", "an Excel workbook or a ZIP archive", "CSV")]
    [InlineData("BZh91AY&SY", "compressed with bzip2", "bzcat")]
    public async Task Import_should_identify_a_binary_file_and_explain_how_to_convert_it(string latin1, string kind, string nextStep)
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(Encoding.Latin1.GetBytes(latin1)));

        Assert.Equal($"file is {kind}.", refused.Message);
        Assert.Contains(nextStep, refused.NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("REDIS0010\tvalue\n", "REDIS0010=value")]
    [InlineData("BZhang\tvalue\n", "BZhang=value")]
    public async Task Import_should_read_text_that_begins_like_something_else(string text, string records) =>
        Assert.Equal(records, (await ReadSource.OfAsync(text)).Text);

    private static byte[] Gzip(string text) => Compress(text, target => new GZipStream(target, CompressionLevel.Fastest, leaveOpen: true));

    private static byte[] Zstd(string text) => Compress(text, target => new ZstandardStream(target, CompressionLevel.Fastest, leaveOpen: true));

    private static byte[] Compress(string text, Func<Stream, Stream> open)
    {
        using var bytes = new MemoryStream();
        using (var stream = open(bytes))
            stream.Write(Encoding.UTF8.GetBytes(text));
        return bytes.ToArray();
    }

    /// <summary>A non-seekable stream that returns a limited number of bytes per read.</summary>
    private sealed class Pipe(Stream inner, int step) : MemoryStream
    {
        public override bool CanSeek => false;

        public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, Math.Min(count, step));

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.ReadAsync(buffer[..Math.Min(buffer.Length, step)], cancellationToken);
    }
}
