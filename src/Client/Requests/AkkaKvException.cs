namespace AkkaKv.Protocol;

/// <summary>
/// A request failed, or its outcome is unknown. <see cref="Failure"/> gives the cause and the next step. The methods of
/// <see cref="AkkaKvClientExtensions"/> throw a subclass for recoverable failures, and this type itself for an invalid request.
/// </summary>
public class AkkaKvException : Exception
{
    /// <summary>Creates an exception for a failure.</summary>
    public AkkaKvException(RequestFailure failure)
        : base($"{failure.Error}: {failure.Message}") => Failure = failure;

    /// <summary>Creates an exception for a failed single-key request.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="key">The key; null if the request had none.</param>
    /// <param name="innerException">The local cause, if the failure did not come from a node.</param>
    public AkkaKvException(RequestFailure failure, string? key, Exception? innerException = null)
        : base($"{failure.Error}: {failure.Message}{KeySuffix(key)}", innerException) => (Failure, Key) = (failure, key);

    /// <summary>The failure reported by the node or the client.</summary>
    public RequestFailure Failure { get; }

    /// <summary>The key of the request; null if it had none, or several.</summary>
    public string? Key { get; }

    /// <summary>True if the same request may succeed later.</summary>
    public bool IsTransient => Failure.IsTransient;

    /// <inheritdoc/>
    public override string Message => Detail is null ? base.Message : $"{Failure.Error}: {Detail}{KeySuffix(Key)}";

    /// <summary>Replaces the failure's message when the client knows the cause better than the node does.</summary>
    internal string? Detail { get; init; }

    private static string KeySuffix(string? key) => key is null ? "" : $" The key is {Printed(key)}.";

    /// <summary>Quotes and truncates the key and replaces control characters, because messages go to terminals and logs.</summary>
    private static string Printed(string key)
    {
        const int limit = 100;
        var shown = string.Concat(key.Take(limit).Select(letter => char.IsControl(letter) || char.IsSurrogate(letter) ? '\uFFFD' : letter));
        return $"\"{shown}\"{(key.Length > limit ? " (truncated)" : "")}";
    }
}
