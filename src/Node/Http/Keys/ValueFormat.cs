namespace AkkaKv.Node;

/// <summary>How a response represents a value.</summary>
internal enum ValueFormat
{
    /// <summary>As a string in <c>value</c>, or in <c>value64</c> if it is not UTF-8.</summary>
    Text,

    /// <summary>Unescaped in <c>json</c> if it is valid JSON; otherwise like <see cref="Text"/>.</summary>
    Json,

    Omitted,
}
