namespace AkkaKv.Protocol;

/// <summary>
/// A request failed, or its outcome is unknown. <see cref="Failure"/> says which, and what to do next. The methods of
/// <see cref="AkkaKvClientExtensions"/> throw a subclass where the caller can do something; this type itself means that the request is wrong.
/// </summary>
public class AkkaKvException : Exception
{
    /// <summary>An exception for this failure.</summary>
    public AkkaKvException(RequestFailure failure)
        : base($"{failure.Error}: {failure.Message}") => Failure = failure;

    /// <summary>An exception for the failure of a request for one key.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="key">The key; null if the request had none.</param>
    /// <param name="innerException">What has caused the failure here, if it was not a node that answered it.</param>
    public AkkaKvException(RequestFailure failure, string? key, Exception? innerException = null)
        : base($"{failure.Error}: {failure.Message}{KeySuffix(key)}", innerException) => (Failure, Key) = (failure, key);

    /// <summary>The failure that the node or the client answered.</summary>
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

    /// <summary>In quotes, short, and without control characters: messages go to terminals and logs.</summary>
    private static string Printed(string key)
    {
        const int limit = 100;
        var shown = string.Concat((key.Length > limit ? key[..limit] : key).Select(letter => char.IsControl(letter) || char.IsSurrogate(letter) ? '\uFFFD' : letter));
        return $"\"{shown}\"{(key.Length > limit ? " and so on" : "")}";
    }
}
