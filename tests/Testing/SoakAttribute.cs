using Xunit.Abstractions;
using Xunit.Sdk;

namespace AkkaKv.Testing;

/// <summary>Assigns tests to a part of <c>.ci/soak</c>, and excludes them from <c>.ci/run</c>.</summary>
/// <param name="part">A name in <c>.ci/soak-parts</c>.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
[TraitDiscoverer("AkkaKv.Testing.SoakTraitDiscoverer", "AkkaKv.TestTools")]
public sealed class SoakAttribute(string part) : Attribute, ITraitAttribute
{
    public string Part { get; } = part;
}

/// <summary>Gives a soak test the traits that <c>dotnet test --filter</c> selects.</summary>
public sealed class SoakTraitDiscoverer : ITraitDiscoverer
{
    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) =>
    [
        new("Category", "Slow"),
        new("Category", "Soak"),
        new("Part", traitAttribute.GetNamedArgument<string>(nameof(SoakAttribute.Part))),
    ];
}
