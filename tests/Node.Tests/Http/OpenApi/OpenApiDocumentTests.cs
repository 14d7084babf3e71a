using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.OpenApi;

namespace AkkaKv.Node.Tests;

public sealed class OpenApiDocumentTests
{
    [Fact]
    public async Task Document_should_list_exactly_the_mapped_routes()
    {
        await using var app = HostBuilder().Build();
        app.MapAkkaKv();
        var mapped = ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
            .SelectMany(endpoint => endpoint.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods
                .Where(method => method != "HEAD")
                .Select(method => $"{method} {endpoint.RoutePattern.RawText!.Replace("**", "", StringComparison.Ordinal)}"))
            .Append($"GET {NodeTelemetry.PrometheusPath}");

        Assert.Equal(mapped.Order(), new OpenApiChecker(await DocumentAsync()).Routes.Order());
    }

    [Fact]
    public async Task Document_should_be_valid_and_have_a_unique_id_for_each_operation()
    {
        var (document, diagnostic) = OpenApiDocument.Parse(await DocumentAsync(), "json");

        Assert.Empty(diagnostic!.Errors.Concat(diagnostic.Warnings));
        Assert.Distinct(document!.Paths.Values.SelectMany(path => path.Operations!.Values).Select(operation => operation.OperationId));
    }

    [Fact]
    public async Task Only_the_lane_port_should_be_nullable() =>
        Assert.Equal(1, (await DocumentAsync()).AsSpan().Count("\"null\""));

    [Theory]
    [InlineData("""{"ready":true}""", true)]
    [InlineData("""{"ready":true,"extra":1}""", false)]
    [InlineData("""{"ready":true,"missing":null}""", false)]
    [InlineData("""{"ready":true,"partitionsWithoutWriteQuorum":null}""", false)]
    [InlineData("""{"ready":true,"partitionsWithoutWriteQuorum":"0"}""", false)]
    [InlineData("{}", false)]
    public async Task Schema_check_should_reject_unknown_missing_and_mistyped_fields(string body, bool isValid)
    {
        var headers = new Dictionary<string, string> { ["Content-Type"] = "application/json" };
        var response = new KvResponse(HttpStatusCode.OK, headers, Encoding.UTF8.GetBytes(body));

        Assert.Equal(isValid, !new OpenApiChecker(await DocumentAsync()).ResponseErrors("GET /health/ready", response).Any());
    }

    [Fact]
    public async Task Host_and_node_should_keep_separate_documents_and_json_options()
    {
        using var node = new LoneNode();
        var builder = HostBuilder();
        builder.Services.AddSingleton(node.Parts).AddOpenApi().ConfigureHttpJsonOptions(
            json => json.SerializerOptions.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseUpper);
        await using var app = builder.Build();
        app.MapAkkaKv();
        app.MapOpenApi("/openapi.json");
        app.MapGet("/orders", () => new { OrderId = 1 });
        await app.StartAsync();
        using var client = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        var paths = JsonElement.Parse(await client.GetStringAsync("/openapi.json")).GetProperty("paths");
        Assert.Equal(["/orders"], paths.EnumerateObject().Select(path => path.Name));
        Assert.Equal("""{"ORDER_ID":1}""", await client.GetStringAsync("/orders"));
        using var error = await client.GetAsync("/cluster/ring?form=invalid");
        Assert.StartsWith("""{"error":"BadRequest",""", await error.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static async Task<string> DocumentAsync() => Encoding.UTF8.GetString(await OpenApiGenerator.GenerateAsync());

    /// <summary>A web host with a node's settings but no running node.</summary>
    private static WebApplicationBuilder HostBuilder()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(NodeSettings.FromHocon("akkakv.node.name = n1\nakkakv.trials.cut-links = on"));
        return builder;
    }
}
