using System.Net;
using System.Text;

namespace AkkaKv.Protocol.Tests;

public sealed class HttpResponseReaderTests
{
    [Theory]
    [InlineData("content-length: 11\r\n\r\nhello worldextra")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\n1;name=value\r\nh\r\nA\r\nello world\r\n0\r\n\r\n")]
    [InlineData("\r\nhello world")]
    public async Task Response_should_be_read_with_any_framing(string rest)
    {
        using var response = Read("HTTP/1.1 503 Service Unavailable\r\nRetry-After: 2\r\nContent-Type: text/plain\r\n" + rest);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Equal(TimeSpan.FromSeconds(2), response.Headers.RetryAfter?.Delta);
        Assert.Equal("text/plain", response.Content.Headers.ContentType?.MediaType);
        Assert.Equal("hello world", await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("", typeof(IOException))]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 2000000000\r\n\r\nshort", typeof(IOException))]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n", typeof(IOException))]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nFFFFFFFF\r\n", typeof(InvalidDataException))]
    [InlineData("HTTP/1.1 200 OK\r\nno colon\r\n\r\n", typeof(InvalidDataException))]
    [InlineData("-ERR unknown command\r\n", typeof(InvalidDataException))]
    public void Truncated_or_malformed_response_should_be_rejected(string text, Type error) => Assert.Throws(error, () => Read(text));

    private static HttpResponseMessage Read(string text) => HttpResponseReader.Read(new MemoryStream(Encoding.ASCII.GetBytes(text)));
}
