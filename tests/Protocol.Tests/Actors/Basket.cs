using System.Collections.Immutable;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol.Tests;

internal sealed record Basket(ImmutableArray<string> Items) : IMergeable<Basket>
{
    public Basket Merge(Basket other) => new([.. Items.Union(other.Items).Order(StringComparer.Ordinal)]);
}

/// <summary>Not idempotent, so that an update that is applied twice shows.</summary>
internal sealed record AddToBasket(string Key, string Item) : UpdateValue<Basket>(Key)
{
    public override Basket Apply(Basket? current) => new([.. current?.Items ?? [], Item]);
}
