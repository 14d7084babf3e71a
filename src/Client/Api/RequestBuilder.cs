using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Turns the arguments of <see cref="AkkaKvClientExtensions"/> into requests, and failures into exceptions.</summary>
internal static class RequestBuilder
{
    public static Get Get(ReadOnlyMemory<byte> key, AkkaKvReadOptions? options, bool omitsMetadata = false) => new(key)
    {
        R = options?.Consistency ?? Consistency.Default,
        IsStrict = options?.IsStrict ?? false,
        Timeout = options?.Timeout,
        Context = options?.Context ?? default,
        OmitsMetadata = omitsMetadata,
    };

    public static Put Put<T>(IAkkaKvClient client, ReadOnlyMemory<byte> key, T value, AkkaKvWriteOptions? options)
    {
        var (bytes, contentType) = ValueCodec.Encode(client.Options.Serializer, value);
        var put = new Put(key, bytes) { ContentType = contentType };
        return options is null ? put : put with
        {
            TimeToLive = options.TimeToLive,
            Condition = ConditionOf(options),
            Context = options.Context,
            W = options.Consistency,
            IsStrict = options.IsStrict,
            Timeout = options.Timeout,
        };
    }

    public static Delete Delete(ReadOnlyMemory<byte> key, AkkaKvWriteOptions? options)
    {
        if (options?.TimeToLive is not null)
            throw new ArgumentException("A delete cannot have a time to live. Omit TimeToLive.", nameof(options));
        var delete = new Delete(key);
        return options is null ? delete : delete with
        {
            Condition = ConditionOf(options),
            Context = options.Context,
            W = options.Consistency,
            IsStrict = options.IsStrict,
            Timeout = options.Timeout,
        };
    }

    /// <summary>Applies the options to an update whose caller does not use the response.</summary>
    public static MergeableUpdate Update(MergeableUpdate update, AkkaKvWriteOptions? options)
    {
        if (options?.IfMatch is not null)
            throw new ArgumentException("A change to a counter, set or map cannot have a condition. Omit IfMatch.", nameof(options));
        return update with
        {
            TimeToLive = options?.TimeToLive,
            KeepsExpiry = update.KeepsExpiry && options is not { ExtendsExpiry: true },
            Context = options?.Context ?? default,
            W = options?.Consistency ?? Consistency.Default,
            IsStrict = options?.IsStrict ?? false,
            Timeout = options?.Timeout,
            OmitsMetadata = true,
        };
    }

    /// <summary>Sends a request for one key.</summary>
    /// <exception cref="AkkaKvException">The request has failed.</exception>
    public static async Task<ClientReply> SendAsync(IAkkaKvClient client, ClientRequest request, CancellationToken cancellationToken)
    {
        ClientReply reply;
        if (request is WriteRequest write)
            (reply, request) = await WriteSender.SendAsync(client, write, cancellationToken).ConfigureAwait(false);
        else reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return reply is RequestFailure failure ? throw ExceptionOf(failure, request) : reply;
    }

    /// <summary>Maps a failure to the exception type that tells the caller how to recover.</summary>
    public static AkkaKvException ExceptionOf(RequestFailure failure, ClientRequest? request)
    {
        var key = request is null ? null : KeyText.Of(request.Key);
        return failure switch
        {
            // The application resends this write itself, and then sees the whole response.
            RequestTimeout => new AkkaKvTimeoutException(
                failure, key,
                request is WriteRequest write ? WriteRetries.NextAttempt(write, failure) with { OmitsMetadata = false } : null),
            PreconditionFailed or VersionMismatch or ConditionFailed => new AkkaKvPreconditionException(failure, key),
            Unauthorized or Forbidden => new AkkaKvAccessException(failure, key),
            { IsTransient: true } => new AkkaKvUnavailableException(failure, key),
            _ => new AkkaKvException(failure, key),
        };
    }

    private static WriteCondition ConditionOf(AkkaKvWriteOptions options) => options.IfMatch switch
    {
        null => default,
        "" => new WriteCondition(WriteConditionKind.DoesNotExist),
        // ETags from HTTP headers are quoted.
        var etag => new WriteCondition(WriteConditionKind.ETagIs, etag.Trim('"')),
    };
}
