using System.IO.Pipelines;
using System.Text;

namespace AkkaKv.Node.Tests;

public sealed class Http10ReaderTests
{
    [Theory]
    [InlineData("PUT /kv/a?value=1 HTTP/1.0\r\nHost: h\r\n\r\n", true)]
    [InlineData("POST /kv:add?key=a HTTP/1.0\r\n\r\n", true)]
    [InlineData("POST /kv:add?key=a HTTP/1.1\r\nHost: h\r\n\r\n", false)]
    [InlineData("POST /kv:put HTTP/1.0\r\ncontent-length: 2\r\n\r\n{}", false)]
    [InlineData("POST /kv:put HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", false)]
    [InlineData("PUT /kv/a HTTP/1.0\r\n\r\nvalue without a length", false)]
    [InlineData("POST /kv:put HTTP/1.0\r\nHost", false)]
    [InlineData("GET / HTTP/1.0\r\n\r\n", false)]
    [InlineData("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", false)]
    public async Task Length_should_be_added_only_to_bodiless_requests_however_they_are_split(string request, bool isAdded)
    {
        var bytes = Encoding.ASCII.GetBytes(request);
        for (var split = 1; split <= bytes.Length; split++)
        {
            var pipe = new Pipe();
            using var reader = new StreamReader(new Http10Reader(pipe.Reader).AsStream());
            await pipe.Writer.WriteAsync(bytes.AsMemory(..split));
            var read = reader.ReadToEndAsync();
            await pipe.Writer.WriteAsync(bytes.AsMemory(split..));
            await pipe.Writer.CompleteAsync();
            Assert.Equal(isAdded ? request[..^2] + "Content-Length: 0\r\n\r\n" : request, await read);
        }
    }
}
