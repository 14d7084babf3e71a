using System.Globalization;

namespace AkkaKv.Node;

/// <summary>The names of one provider's nodes, which are numbered consecutively from 0.</summary>
/// <param name="Prefix">The text before the number.</param>
/// <param name="FirstSuffix">The number in the name of node 0.</param>
internal sealed record NodeNames(string Prefix, int FirstSuffix = 0)
{
    public static NodeNames OfStatefulSet(string name) => new($"{name}-");

    public string Of(int number) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number + FirstSuffix}");

    /// <summary>Returns null if the name belongs to another provider.</summary>
    public int? NumberOf(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var suffix)
        && suffix >= FirstSuffix
            ? suffix - FirstSuffix
            : null;
}

/// <summary>The nodes of one provider, such as the StatefulSet of one zone.</summary>
/// <param name="Names">Their names.</param>
/// <param name="Count">How many nodes the provider is told to run.</param>
internal sealed record NodeGroup(NodeNames Names, int Count);
