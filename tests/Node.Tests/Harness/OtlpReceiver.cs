using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>An exported span. The IDs are in hexadecimal, and the text is the whole encoded span.</summary>
internal sealed record ExportedSpan(string TraceId, string Id, string ParentId, string Name, string Node, string Text);

/// <summary>An OpenTelemetry collector on loopback, which keeps what it receives over gRPC.</summary>
internal sealed class OtlpReceiver(WebApplication app) : IAsyncDisposable
{
    private const int GrpcHeaderBytes = 5;

    public ConcurrentQueue<(string Path, ByteString Body)> Exports { get; } = new();

    public string Url => app.Urls.Single();

    /// <summary>The field numbers are those of <c>ExportTraceServiceRequest</c>.</summary>
    public IEnumerable<ExportedSpan> Spans =>
        from export in Exports
        where export.Path == "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
        from resource in Fields(export.Body, 1)
        let instance = Fields(resource, 1, 1).Single(attribute => Text(attribute, 1) == "service.instance.id")
        from span in Fields(resource, 2, 2)
        select new ExportedSpan(Hex(span, 1), Hex(span, 2), Hex(span, 4), Text(span, 5), Text(instance, 2, 1), span.ToStringUtf8());

    public static async Task<OtlpReceiver> StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Protocols = HttpProtocols.Http2));
        var app = builder.Build();
        var receiver = new OtlpReceiver(app);
        app.Run(receiver.ReceiveAsync);
        await app.StartAsync();
        return receiver;
    }

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private static string Hex(ByteString message, int field) => Convert.ToHexStringLower(Fields(message, field).Single().Span);

    private static string Text(ByteString message, params int[] path) => Fields(message, path).Single().ToStringUtf8();

    private static List<ByteString> Fields(ByteString message, params int[] path)
    {
        if (path.Length == 0) return [message];
        var found = new List<ByteString>();
        using var input = message.CreateCodedInput();
        while (!input.IsAtEnd)
        {
            if (WireFormat.GetTagFieldNumber(input.ReadTag()) == path[0]) found.AddRange(Fields(input.ReadBytes(), path[1..]));
            else input.SkipLastField();
        }

        return found;
    }

    private async Task ReceiveAsync(HttpContext http)
    {
        var body = await ByteString.FromStreamAsync(http.Request.Body);
        Exports.Enqueue((http.Request.Path, ByteString.CopyFrom(body.Span[GrpcHeaderBytes..])));
        http.Response.ContentType = "application/grpc";
        http.Response.AppendTrailer("grpc-status", "0");
    }
}
