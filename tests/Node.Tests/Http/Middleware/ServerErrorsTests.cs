using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class ServerErrorsTests(SharedCluster shared)
{
    private KvHttp Http => shared.Http;

    [Theory]
    [InlineData("/elsewhere")]
    [InlineData("/kvx")]
    public async Task Unknown_path_should_return_404_in_json(string target)
    {
        var response = await Http.GetAsync(target);
        Assert.Equal((HttpStatusCode.NotFound, "UnknownPath"), (response.Status, response.Error));
    }

    [Theory]
    [InlineData("/kv/x", "DELETE, GET, HEAD, PUT")]
    [InlineData("/kv", "DELETE, GET, HEAD, PUT")]
    [InlineData("/health/live", "GET, HEAD")]
    public async Task Method_that_a_path_does_not_take_should_return_405_that_names_the_others(string target, string others)
    {
        var response = await Http.PostAsync(target, "");
        Assert.Equal((HttpStatusCode.MethodNotAllowed, "MethodNotAllowed", others), (response.Status, response.Error, response.Header("Allow")));
        Assert.Contains(others, response.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Body_that_is_not_valid_http_should_return_400_in_json()
    {
        var (status, text) = await RawHttp.SendAsync(Http.Address, "PUT", "/kv/broken", "Transfer-Encoding: chunked", "", "no length");
        Assert.Equal(400, status);
        Assert.Contains("\"error\":\"BadRequest\"", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unhandled_exception_should_return_500_in_json_without_details()
    {
        using var services = new ServiceCollection().AddLogging().BuildServiceProvider();
        var http = new DefaultHttpContext { RequestServices = services };
        using var body = new MemoryStream();
        http.Response.Body = body;

        await ServerErrors.InvokeAsync(http, _ => throw new InvalidOperationException("secret"));

        using var json = JsonDocument.Parse(body.ToArray());
        Assert.Equal((500, "InternalError"), (http.Response.StatusCode, json.RootElement.GetProperty("error").GetString()));
        Assert.DoesNotContain("secret", json.RootElement.GetProperty("message").GetString(), StringComparison.Ordinal);
    }
}
