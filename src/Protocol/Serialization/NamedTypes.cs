using System.Collections.Immutable;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace AkkaKv.Protocol;

/// <summary>An application's own type, and the name under which its objects are stored and sent.</summary>
/// <param name="Name">The name, which stays the same if the type is renamed.</param>
/// <param name="Type">The type.</param>
/// <param name="Tag">The tag for each event of the type; null for none.</param>
internal sealed record NamedType(string Name, Type Type, string? Tag);

/// <summary>
/// The types in <c>akka.persistence.akkakv.types</c>. Stored and sent data refers to them by name only, so an attacker who can write a row
/// or reach a port cannot instantiate an arbitrary type.
/// </summary>
internal sealed class NamedTypes
{
    /// <summary>The key of the list in the configuration.</summary>
    public const string Path = "akka.persistence.akkakv.types";

    private readonly ImmutableDictionary<Type, NamedType> _byType;
    private readonly ImmutableDictionary<string, NamedType> _byName;

    private NamedTypes(IReadOnlyCollection<NamedType> all)
    {
        _byType = all.ToImmutableDictionary(one => one.Type);
        _byName = all.ToImmutableDictionary(one => one.Name, StringComparer.Ordinal);
    }

    /// <summary>Reads the list from the configuration.</summary>
    /// <exception cref="ConfigurationException">A type does not exist or is listed twice; the message names it.</exception>
    public static NamedTypes From(Config system)
    {
        var all = new List<NamedType>();
        if (system.HasPath(Path))
        {
            foreach (var (key, value) in system.GetConfig(Path).AsEnumerable()) all.Add(Read(key.Trim('"'), value));
        }

        return all.GroupBy(one => one.Type).FirstOrDefault(same => same.Count() > 1) is { } twice
            ? throw new ConfigurationException(
                $"{Path} lists {twice.Key} under {twice.Count()} names: {string.Join(", ", twice.Select(one => one.Name))}. Keep only one.")
            : new NamedTypes(all);
    }

    /// <summary>The configuration that binds all listed types to <see cref="NamedTypeSerializer"/>.</summary>
    public Config Bindings() => SerializerRegistration.ConfigFor<NamedTypeSerializer>(NamedTypeSerializer.Alias, _byType.Keys);

    /// <summary>The type with a name; null if there is none.</summary>
    public NamedType? Of(string name) => _byName.GetValueOrDefault(name);

    /// <summary>
    /// The entry for an object's type: that of the type itself, or that of a base type whose attributes list it as a derived type.
    /// </summary>
    public NamedType? Of(Type type) => _byType.GetValueOrDefault(type)
        ?? _byType.Values.FirstOrDefault(one => one.Type.IsAssignableFrom(type)
            && one.Type.GetCustomAttributes(typeof(System.Text.Json.Serialization.JsonDerivedTypeAttribute), inherit: false)
                .Any(derived => ((System.Text.Json.Serialization.JsonDerivedTypeAttribute)derived).DerivedType == type));

    /// <summary>An error message that shows how to register a type.</summary>
    public static string AdviceFor(Type type) =>
        $"{type} is not registered. Add it to the configuration on every node: "
        + $"{Path} {{ {NameFor(type)} = \"{SerializerRegistration.TypeName(type)}\" }}";

    private static string NameFor(Type type) => string.Concat(type.Name.TakeWhile(char.IsAsciiLetterOrDigit)).ToLowerInvariant();

    private static NamedType Read(string name, HoconValue value)
    {
        var typeName = value.IsObject() ? value.GetObject().GetKey("type")?.GetString() : value.GetString();
        var tag = value.IsObject() ? value.GetObject().GetKey("tag")?.GetString() : null;
        return Type.GetType(typeName ?? "") is { } type
            ? new NamedType(UnicodeText.Checked(name), type, tag)
            : throw new ConfigurationException(
                $"{Path}.{name} refers to the type '{typeName}', which was not found. Use the format \"Namespace.Type, Assembly\".");
    }
}
