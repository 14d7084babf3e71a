namespace AkkaKv.Node;

/// <summary>A setting is missing or wrong. The message names its key and the allowed values.</summary>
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

    /// <summary>The key of the wrong setting; null if the error is not in one setting.</summary>
    public string? Key { get; init; }
}
