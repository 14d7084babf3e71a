namespace AkkaKv.Node;

/// <summary>A setting is missing or invalid. The message gives its key and the allowed values.</summary>
public sealed class SettingsException : Exception
{
    /// <summary>Creates the exception with a message.</summary>
    public SettingsException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public SettingsException(string message, Exception inner)
        : base(message, inner)
    {
    }

    /// <summary>The key of the first invalid setting; null if the error does not concern a single setting.</summary>
    public string? Key { get; init; }
}
