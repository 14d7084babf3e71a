using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Streams a watch as an HTTP response, until it fails, the client disconnects or the node stops.</summary>
/// <remarks>
/// The next batch is read only when the last one has been written, so a slow client occupies one batch, which counts as an unread response
/// if it is large. The caller's rights are checked before each batch. An idle watch has progress batches, so it also notices a revocation.
/// </remarks>
internal abstract class WatchResponse(HttpContext http, WatchKeys request)
{
    /// <summary>A client is disconnected if it reads nothing for this many progress intervals.</summary>
    private const int StalledIntervals = 2;

    private readonly NodeParts _node = http.RequestServices.GetRequiredService<NodeParts>();
    private readonly CancellationToken _stopping = http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
    private Caller _caller = HttpLogin.CallerOf(http);

    protected abstract string ContentType { get; }

    /// <summary>Whether the response has begun.</summary>
    protected bool HasStarted => http.Response.HasStarted;

    private TimeSpan KeepAlive => _node.Context.Settings.Watch.ProgressInterval;

    public async Task SendAsync()
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, _stopping);
        var reply = (ClientReply?)(CheckAccess() ?? RequestLimits.Validate(request, 0));
        using var subscription = reply is null ? _node.Watches.Open(request) : null;
        reply ??= await ReadAsync(subscription!, end.Token).ConfigureAwait(false);
        if (reply is RequestFailure rejection && !IsSentInStream(rejection))
        {
            await HttpDoor.FailAsync(http, rejection).ConfigureAwait(false);
            return;
        }

        AddHeaders();
        if (HttpMethods.IsHead(http.Request.Method)) return;
        while (await WriteAsync(reply, end.Token).ConfigureAwait(false) && reply is WatchBatch)
            reply = await ReadAsync(subscription!, end.Token).ConfigureAwait(false);
    }

    /// <summary>True to report the rejection of a watch in a successful response, instead of as an error status.</summary>
    protected abstract bool IsSentInStream(RequestFailure rejection);

    protected abstract ReadOnlyMemory<byte> Encode(ClientReply reply);

    private RequestFailure? CheckAccess() => _node.Context.Access.Check(_caller, request, ReverseProxy.ClientOf(http));

    private void AddHeaders()
    {
        http.Response.ContentType = ContentType;
        // A proxy that compresses the stream would hold events back.
        http.Response.Headers.CacheControl = "no-store, no-transform";
        http.Response.Headers[BatchFormat.KeepAliveHeader] = ((long)KeepAlive.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        PageGate.SandboxValue(http.Response);
        ReverseProxy.DisableBuffering(http.Response);
    }

    private async ValueTask<ClientReply> ReadAsync(IWatchSubscription subscription, CancellationToken end)
    {
        try
        {
            end.ThrowIfCancellationRequested();
            var reply = await subscription.ReadAsync(end).ConfigureAwait(false);
            if (_node.Context.Access.MayRead(_caller, request.Key.Span)) return reply;

            // The request's credentials were ignored if access control was off when the watch began.
            var login = await HttpLogin.LogInAsync(http, _node).ConfigureAwait(false);
            _caller = login.Caller;
            return login.Failure ?? CheckAccess() ?? reply;
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            return new NotReady("it is stopping");
        }
    }

    /// <summary>Returns false if the stream cannot continue.</summary>
    private async ValueTask<bool> WriteAsync(ClientReply reply, CancellationToken end)
    {
        var rest = Encode(reply);
        var isLarge = rest.Length >= Admission.LargeBytes;
        using var reservation = isLarge
            ? _node.Traffic.Unread.TryBegin(http.Connection.Id, rest.Length, why => ResponseBody.CutOff(http, why))
            : null;
        var fits = !isLarge || reservation is not null;
        if (!fits) rest = Encode(ResponseBody.Refuse(http, retryAfterMilliseconds: 1_000));
        while (!rest.IsEmpty)
        {
            var part = rest[..Math.Min(rest.Length, ResponseBody.PartBytes)];
            var write = http.Response.BodyWriter.WriteAsync(part, CancellationToken.None);
            if (write.IsCompleted) await write.ConfigureAwait(false);
            else if (!await WaitForClientAsync(write.AsTask(), end).ConfigureAwait(false)) return false;
            reservation?.Moved();
            rest = rest[part.Length..];
        }

        return fits && !http.RequestAborted.IsCancellationRequested;
    }

    private async Task<bool> WaitForClientAsync(Task write, CancellationToken end)
    {
        await write.WaitAsync(StalledIntervals * KeepAlive, _node.Context.Time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (write.IsCompletedSuccessfully) return true;
        http.Abort();
        await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return false;
    }
}
