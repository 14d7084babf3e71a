using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class BinaryInputTests
{
    private static readonly string[] TextStarts =
    [
        "",
        "%PDF-1.7\n",
        Lines(),
        "key,value\n" + Lines().Replace('\t', ','),
        string.Concat(Enumerable.Repeat("{\"key\":\"a\",\"value\":\"b\"}\n", 4000)),
        "[\n" + string.Concat(Enumerable.Repeat("{\"key\":\"a\",\"value\":\"b\"},\n", 4000)),
    ];

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Binary_file_should_be_rejected_before_its_first_record(bool isCompressed, bool isPipe)
    {
        var noise = new byte[5000];
        new Random(1).NextBytes(noise);
        byte[][] tails = [noise, new byte[600], [.. "\0\u0001id\tvalue\n"u8], [.. "id\t\0\0\0"u8]];
        foreach (var (start, tail) in TextStarts.SelectMany(start => tails.Select(tail => (start, tail))))
        {
            byte[] bytes = [.. Encoding.UTF8.GetBytes(start), .. tail];
            var file = new MemoryStream(isCompressed ? Gzip(bytes) : bytes);
            await using var source = Open(isPipe ? PipeReader.Create(file).AsStream() : file, new FakeTimeProvider());
            await using var items = source.ReadAsync(CancellationToken.None).GetAsyncEnumerator();

            var refused = await Assert.ThrowsAsync<CliException>(async () => await items.MoveNextAsync());

            Assert.Contains("binary", refused.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("a\t\0\u0001\nb\t2\n", "file", "a=\0\u0001 b=2")]
    [InlineData("\0\u0001\t1\n", "keys.tsv", "\0\u0001=1")]
    [InlineData("key,value\na,\"\0\n\0\"\n", "file", "a=\0\n\0")]
    [InlineData("a\t\u001b[1mbold\u001b[0m\nstray \u0007 character\n", "file", "a=\u001b[1mbold\u001b[0m (there is no separator '\\t' in the line)")]
    public async Task Control_characters_in_records_should_be_imported(string text, string name, string records) =>
        Assert.Equal(records, (await ReadSource.OfAsync(text, name)).Text);

    [Fact]
    public async Task Slow_pipe_should_be_imported_as_it_arrives_until_it_turns_binary()
    {
        var time = new FakeTimeProvider();
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync("a\t1\n"u8.ToArray());
        await using var source = Open(pipe.Reader.AsStream(), time);
        await using var items = source.ReadAsync(CancellationToken.None).GetAsyncEnumerator();

        var first = items.MoveNextAsync().AsTask();
        Assert.False(first.IsCompleted);
        time.Advance(PreviewableInput.PipeLimit);
        Assert.True(await first);
        await pipe.Writer.WriteAsync("b\t2\n\0\0\0\n"u8.ToArray());

        Assert.True(await items.MoveNextAsync());
        Assert.Equal("b"u8.ToArray(), items.Current.Parse!().Row.Key);
        var refused = await Assert.ThrowsAsync<CliException>(async () => await items.MoveNextAsync());
        Assert.Equal("file is not a text file: line 3 has binary data.", refused.Message);
    }

    private static FileSource Open(Stream file, TimeProvider time) => new(file, "file", new ImportOptions(), time, _ => { });

    /// <summary>More text than the head from which the format is detected.</summary>
    private static string Lines() => string.Concat(Enumerable.Range(0, 8000).Select(number => $"key{number}\t{number}\n"));

    private static byte[] Gzip(byte[] bytes)
    {
        using var file = new MemoryStream();
        using (var gzip = new GZipStream(file, CompressionLevel.Fastest))
            gzip.Write(bytes);
        return file.ToArray();
    }
}
