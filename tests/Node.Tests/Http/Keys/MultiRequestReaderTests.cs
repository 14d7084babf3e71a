using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node.Tests;

public sealed class MultiRequestReaderTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("?strict=true", true)]
    public async Task Strict_should_apply_to_every_put_and_delete(string query, bool isStrict)
    {
        var http = new DefaultHttpContext();
        http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = $"/kv:put{query}";
        http.Request.Body = new MemoryStream("""{"writes":[{"key":"a","value":"1"},{"key":"b","delete":true}]}"""u8.ToArray());
        http.Request.ContentLength = http.Request.Body.Length;

        var put = await new MultiRequestReader(http.Request, "/kv:put").ReadPutAsync();

        Assert.Equal([isStrict, isStrict], put.Writes.Select(write => write.IsStrict));
    }
}
