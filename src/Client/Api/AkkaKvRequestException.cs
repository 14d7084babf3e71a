using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// A request failed, or its outcome is unknown. Catch this type for any failure, or <see cref="AkkaKvUnavailableException"/>,
/// <see cref="AkkaKvTimeoutException"/>, <see cref="AkkaKvPreconditionException"/> or <see cref="AkkaKvAccessException"/> for those from
/// which an application can recover.
/// </summary>
public abstract class AkkaKvRequestException : Exception
{
    private protected AkkaKvRequestException(string message, RequestFailure failure, string? key, Exception? innerException)
        : base(message, innerException)
    {
        Failure = failure;
        Key = key;
    }

    /// <summary>The failure reported by the node or the client.</summary>
    public RequestFailure Failure { get; }

    /// <summary>The key of the request; null if it had none, or several.</summary>
    public string? Key { get; }

    /// <summary>True if the same request may succeed later.</summary>
    public bool IsTransient => Failure.IsTransient;
}
