using System.Collections.Immutable;
using AkkaKv;

namespace Shop;

/// <summary>A visitor's cart. Concurrent versions are merged, so no item is lost during a network partition.</summary>
/// <remarks>A union suffices because items are only added. It would bring back an item that one version removed.</remarks>
internal sealed record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
{
    public static Cart Empty { get; } = new([]);

    public Cart Add(string item) => new(Items.Add(item));

    public Cart Merge(Cart other) => new(Items.Union(other.Items));
}
