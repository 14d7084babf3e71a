using System.Text;

namespace AkkaKv.Benchmarks.Tests;

public class ResponseParsingTests
{
    [Theory]
    [InlineData("+OK\r\n+OK\r\n*2\r\n:1\r\n:1\r\n", null)]
    [InlineData("+OK\r\n+OK\r\n*2\r\n:1\r\n:2\r\n", null)]
    [InlineData("+OK\r\n+OK\r\n*2\r\n:1\r\n:0\r\n", ValkeyCommands.NotDurable)]
    [InlineData("+OK\r\n+OK\r\n*2\r\n:0\r\n", ValkeyCommands.NotDurable)]
    [InlineData("+OK\r\n-OOM\r\n", "-OOM")]
    [InlineData("+OK\r\n+OK\r\n-ERR\r\n", "-ERR")]
    public void Valkey_write_should_succeed_only_if_the_primary_and_a_replica_synced_it(string response, string? failure) =>
        Assert.Equal(failure, ParseByteByByte(response, received => ValkeyCommands.Parse(received, sets: 2, replicas: 1)).Failure);

    [Theory]
    [InlineData("HTTP/1.1 204 No Content\r\nETag: x\r\n\r\n", "", null)]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 6\r\nETag: x\r\n\r\na\r\n\r\nb", "a\r\n\r\nb", null)]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "", "NoContentLength")]
    [InlineData("HTTP/1.1 404 Not Found\r\nContent-Length: 9\r\n\r\n", "", "HTTP/1.1 404 Not Found")]
    public void Http_response_should_yield_its_body_or_its_status(string response, string value, string? failure)
    {
        var answer = ParseByteByByte(response, HttpDriver.Parse);

        Assert.Equal((value, failure), (Encoding.ASCII.GetString(answer.Value.Span), answer.Failure));
    }

    private static Answer ParseByteByByte(string response, PlainConnection.Parser parse)
    {
        var bytes = Encoding.ASCII.GetBytes(response);
        for (var length = 0; length < bytes.Length; length++)
            Assert.Null(parse(bytes.AsSpan(0, length)));
        return parse(bytes) ?? throw new InvalidOperationException("The complete response was not recognized.");
    }
}
