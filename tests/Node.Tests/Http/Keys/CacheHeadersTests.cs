using System.Net;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class CacheHeadersTests(SharedCluster shared)
{
    private KvHttp Http => shared.Http;

    [Fact]
    public async Task Key_responses_should_require_revalidation_and_vary_by_accept()
    {
        var put = await Http.PutAsync("/kv/fresh", "x", ("Content-Type", "text/plain"));
        (HttpStatusCode Status, KvResponse Answer)[] answers =
        [
            (HttpStatusCode.NoContent, put),
            (HttpStatusCode.OK, await Http.GetAsync("/kv/fresh")),
            (HttpStatusCode.OK, await Http.GetAsync("/kv/fresh", ("Accept", "text/plain"))),
            (HttpStatusCode.OK, await Http.GetAsync("/kv?key=fresh")),
            (HttpStatusCode.OK, await Http.GetAsync("/kv?limit=1")),
            (HttpStatusCode.NotModified, await Http.GetAsync("/kv/fresh", ("If-None-Match", put.ETag))),
            (HttpStatusCode.PreconditionFailed, await Http.PutAsync("/kv/fresh", "y", ("If-None-Match", "*"))),
            (HttpStatusCode.BadRequest, await Http.GetAsync("/kv/fresh?r=0")),
            (HttpStatusCode.MethodNotAllowed, await Http.PostAsync("/kv/fresh", "")),
            (HttpStatusCode.NoContent, await Http.DeleteAsync("/kv/fresh")),
            (HttpStatusCode.NotFound, await Http.GetAsync("/kv/fresh")),
        ];

        Assert.All(answers, one => Assert.Equal(
            (one.Status, "no-cache", "Accept"), (one.Answer.Status, one.Answer.Header("Cache-Control"), one.Answer.Header("Vary"))));
    }
}
