using System.IO.Compression;
using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class TransactionFileTests
{
    private const string Strict = """{"if":[{"key":"a","exists":false}],"then":[{"op":"put","key":"a","value":"Zoë"}]}""";

    [Theory]
    [InlineData("utf-8", "\ufeff")]
    [InlineData("utf-16", "\ufeff")]
    [InlineData("utf-16BE", "\ufeff")]
    [InlineData("utf-32", "\ufeff")]
    public async Task Txn_should_follow_the_byte_order_mark(string encoding, string mark) =>
        Assert.Equal(Strict, await ReadAsync(Encoding.GetEncoding(encoding).GetBytes(mark + Strict + "\r\n")));

    [Fact]
    public async Task Txn_should_read_another_encoding_only_if_it_is_specified()
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadAsync(Encoding.Latin1.GetBytes(Strict)));

        Assert.Contains("--encoding", refused.NextStep, StringComparison.Ordinal);
        Assert.Equal(Strict, await ReadAsync(Encoding.Latin1.GetBytes(Strict), TextEncoding.Named("windows-1252")));
    }

    [Fact]
    public async Task Txn_should_read_a_compressed_file()
    {
        using var file = new MemoryStream();
        await using (var gzip = new GZipStream(file, CompressionLevel.Fastest))
            gzip.Write(Encoding.UTF8.GetBytes(Strict));

        Assert.Equal(Strict, await ReadAsync(file.ToArray()));
    }

    [Theory]
    [InlineData("""{"If":[{"Key":"a","Key64":null,"Exists":false,"Version":null}],"Then":[{"Op":"Put","Key":"a","Value":"Zo\u00eb","Ttl":null}]}""")]
    [InlineData("""{"if":[{"key":"a","key64":"","exists":"False","version":""}],"then":[{"op":"PUT","key":"a","value":"Zoë","value64":"","content_type":"","by":0}]}""")]
    [InlineData("""[{"$schema":"s","if":{"key":"a","exists":false},"then":{"op":"put","key":"a","value":"Zoë","ttl":-1}}]""")]
    [InlineData("// Reserve a.\n{\"if\":[{\"key\":\"a\",\"exists\":false,},],/* b */\"then\":[{\"op\":\"put\",\"key\":\"a\",\"value\":\"Zoë\"}],}")]
    public async Task Txn_should_read_what_serializers_write(string written) => Assert.Equal(Strict, await ReadAsync(written));

    [Theory]
    [InlineData("""{"op":"add","key":7,"by":"-2","ttl":"60"}""", """{"op":"add","key":"7","by":-2,"ttl":60}""")]
    [InlineData("""{"op":"add","key":"a","by":2.0,"ttl":59.99961}""", """{"op":"add","key":"a","by":2,"ttl":60.000}""")]
    [InlineData("""{"op":"add","key":"a","by":9223372036854775807,"ttl":"00:01:00"}""", """{"op":"add","key":"a","by":9223372036854775807,"ttl":60}""")]
    [InlineData("""{"op":"add","key":"a","by":0,"value":""}""", """{"op":"add","key":"a","by":0}""")]
    [InlineData("""{"op":"get","key":"a","value":"","ttl":0,"by":0}""", """{"op":"get","key":"a"}""")]
    [InlineData("""{"op":"put","key":"a","value":"","value64":""}""", """{"op":"put","key":"a","value":""}""")]
    [InlineData("""{"op":"put","key":"a","value":1.50}""", """{"op":"put","key":"a","value":"1.50"}""")]
    [InlineData("""{"op":"put","key":"a","value":[1]}""", """{"op":"put","key":"a","value":"[1]","contentType":"application/json"}""")]
    [InlineData("""{"op":"put","ExpiresAt":"Thu, 31 Jan 2030 13:00:00 +0100"}""", """{"op":"put","expiresAt":"2030-01-31T12:00:00Z"}""")]
    public async Task Txn_should_convert_the_values_of_an_operation(string written, string sent) =>
        Assert.Equal($$"""{"then":[{{sent}}]}""", await ReadAsync($$"""{"if":null,"then":[{{written}}]}"""));

    [Theory]
    [InlineData("""{"iff":[{"key":"a","exists":true}],"then":[]}""")]
    [InlineData("""{"if":[{"key":"a","version":""}],"then":[]}""")]
    [InlineData("""{"if":[{"key":"a","exists":false,"version":"7"}],"then":[]}""")]
    [InlineData("""{"if":[null],"then":[{"op":"put","key":"a","value":"1","ttl":0,"tll":null}]}""")]
    [InlineData("""{"then":[{"op":"add","key":"a","by":1.5},{"op":"delete","key":"a","value":"1"}]}""")]
    public async Task Txn_should_leave_unknown_and_ambiguous_properties_for_the_node_to_reject(string written) =>
        Assert.Equal(written, await ReadAsync(written));

    [Theory]
    [InlineData("{\n\"then\":[", "file:2 is not valid JSON: unexpected end of input.")]
    [InlineData("{\"then\":[]}\n{\"then\":[]}", "file:2 is not valid JSON")]
    [InlineData("""{"then":[{"op":"get","key":"\ud800"}]}""", "file has a string that is not valid Unicode.")]
    public async Task Txn_should_reject_invalid_json(string written, string message)
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadAsync(written));

        Assert.StartsWith(message, refused.Message, StringComparison.Ordinal);
    }

    private static Task<string> ReadAsync(string text) => ReadAsync(Encoding.UTF8.GetBytes(text));

    private static async Task<string> ReadAsync(byte[] bytes, Encoding? encoding = null) =>
        Encoding.UTF8.GetString((await TransactionFile.ReadAsync(new MemoryStream(bytes), "file", encoding, CancellationToken.None)).Span);
}
