using System.Text;

namespace AkkaKv.Node;

internal enum CollectionType
{
    List,
    Set,
    SortedSet,
    Stream,
    Hash,
}

/// <summary>The ways in which a value can stand for a collection.</summary>
internal enum CollectionForm
{
    /// <summary>The stored value of the collection's key. Only nodes see it.</summary>
    Head,

    /// <summary>The type, size and first elements, which a read of the key returns.</summary>
    Summary,

    /// <summary>A <see cref="CollectionPart"/> of an export.</summary>
    Part,
}

/// <summary>The names and content types of collections.</summary>
internal static class CollectionTypes
{
    private const string Prefix = "application/vnd.akkakv.collection.";

    private static readonly string[] Names = ["list", "set", "zset", "stream", "hash"];
    private static readonly string[][] ContentTypes = [WithSuffix(".head"), WithSuffix(".summary+json"), WithSuffix(".part+json")];

    /// <summary>The name that Redis uses.</summary>
    public static string Name(this CollectionType type) => Names[(int)type];

    public static string ContentType(this CollectionType type, CollectionForm form) => ContentTypes[(int)form][(int)type];

    /// <summary>Clients cannot store these content types. A forged head could read and change another collection's pages.</summary>
    public static bool IsReserved(string? contentType) => contentType.AsSpan().StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Like <see cref="IsReserved"/>, for a content type that has not been decoded.</summary>
    public static bool IsReservedUtf8(ReadOnlySpan<byte> contentType) =>
        contentType.Length >= Prefix.Length && Ascii.Equals(contentType[..Prefix.Length], Prefix);

    /// <summary>Null if the content type is not that of a collection in this form.</summary>
    public static CollectionType? Of(string? contentType, CollectionForm form) =>
        IsReserved(contentType) && Array.IndexOf(ContentTypes[(int)form], contentType) is >= 0 and var index ? (CollectionType)index : null;

    private static string[] WithSuffix(string suffix) => Array.ConvertAll(Names, name => Prefix + name + suffix);
}
