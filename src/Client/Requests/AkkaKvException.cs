namespace AkkaKv.Protocol;

/// <summary>
/// The class of every <see cref="AkkaKvRequestException"/>. Catch that base class, which needs only the <c>AkkaKv</c> namespace.
/// </summary>
public class AkkaKvException : AkkaKvRequestException
{
    /// <summary>Creates an exception for a failure.</summary>
    public AkkaKvException(RequestFailure failure)
        : base($"{failure.Error}: {failure.Message}", failure, key: null, innerException: null)
    {
    }

    /// <summary>Creates an exception for a failed single-key request.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="key">The key; null if the request had none.</param>
    /// <param name="innerException">The local cause, if the failure did not come from a node.</param>
    public AkkaKvException(RequestFailure failure, string? key, Exception? innerException = null)
        : base($"{failure.Error}: {failure.Message}{KeySuffix(key)}", failure, key, innerException)
    {
    }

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
