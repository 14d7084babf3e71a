using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Finds where a type keeps its state.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Trimming removes unused members. For native code, see AreHidden.")]
internal static class TypeMembers
{
    private const BindingFlags Public = BindingFlags.Instance | BindingFlags.Public;
    private const BindingFlags Declared = Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>
    /// True in a NativeAOT application, where reflection shows only the members in JSON contracts. Finding no member then proves nothing.
    /// </summary>
    [UnconditionalSuppressMessage("SingleFile", "IL3000", Justification = "An empty location tells native code from 'dotnet run'.")]
    public static bool AreHidden => !RuntimeFeature.IsDynamicCodeSupported && typeof(object).Assembly.Location.Length == 0;

    /// <summary>All instance fields, including the private fields of base types.</summary>
    public static IEnumerable<FieldInfo> Fields(Type? type) => type is null ? [] : type.GetFields(Declared).Concat(Fields(type.BaseType));

    /// <summary>The member itself if it is a field, the backing field of an auto-property, or null.</summary>
    public static FieldInfo? StorageOf(MemberInfo member) =>
        member as FieldInfo ?? Fields(member.DeclaringType).FirstOrDefault(field => field.Name == $"<{member.Name}>k__BackingField");

    /// <summary>True if the compiler generated a property's getter. Unlike the backing field, this is visible in native code.</summary>
    public static bool IsAutoProperty(MemberInfo member) =>
        member is PropertyInfo { GetMethod: { } getter } && getter.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>The member behind a JSON property. Contracts that .NET 8 generates do not name it, so it is looked up by name.</summary>
    public static MemberInfo? MemberOf(JsonTypeInfo contract, JsonPropertyInfo property) =>
        property.AttributeProvider as MemberInfo ?? PublicMembers(contract.Type).FirstOrDefault(member => property.Name
            == (member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
                ?? contract.Options.PropertyNamingPolicy?.ConvertName(member.Name) ?? member.Name));

    /// <summary>The public fields and properties, except indexers. For an interface, includes those of its base interfaces.</summary>
    public static IEnumerable<MemberInfo> PublicMembers(Type type) =>
    [
        .. type.GetProperties(Public).Where(property => property.GetIndexParameters().Length == 0),
        .. type.GetFields(Public),
        .. type.IsInterface ? type.GetInterfaces().SelectMany(PublicMembers) : [],
    ];

    /// <summary>The public members that hold data, as opposed to computed and ignored ones, callbacks and handles.</summary>
    public static IEnumerable<MemberInfo> DataMembers(Type type) => PublicMembers(type).Where(member =>
        member.GetCustomAttribute<JsonIgnoreAttribute>() is not { Condition: JsonIgnoreCondition.Always }
        && (member is FieldInfo field ? !RuntimeTypes.Contains(field.FieldType)
            : member is PropertyInfo { CanWrite: true } || StorageOf(member) is not null));

    /// <summary>True if the type has a field that is not public, not the backing field of a public property, and not an event.</summary>
    public static bool HasPrivateState(Type type) => Fields(type).Where(field => !IsCallback(field)).Select(field => field.Name)
        .Except(PublicMembers(type).Select(member => StorageOf(member)?.Name)).Any();

    /// <summary>True if a field holds a delegate or the handlers of an event.</summary>
    public static bool IsCallback(FieldInfo field) => typeof(Delegate).IsAssignableFrom(field.FieldType);

    /// <summary>True if a public constructor has a parameter with this name, in any case.</summary>
    public static bool HasParameter(Type type, string name) => type.GetConstructors().SelectMany(constructor => constructor.GetParameters())
        .Any(parameter => string.Equals(parameter.Name, name, StringComparison.OrdinalIgnoreCase));
}
