using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Finds where a type keeps its state.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Members without metadata are neither restored nor checked.")]
internal static class TypeMembers
{
    private const BindingFlags Public = BindingFlags.Instance | BindingFlags.Public;
    private const BindingFlags Declared = Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>All instance fields, including the private fields of base types.</summary>
    public static IEnumerable<FieldInfo> Fields(Type? type) => type is null ? [] : type.GetFields(Declared).Concat(Fields(type.BaseType));

    /// <summary>The member itself if it is a field, the backing field of an auto-property, or null.</summary>
    public static FieldInfo? StorageOf(MemberInfo member) =>
        member as FieldInfo ?? Fields(member.DeclaringType).FirstOrDefault(field => field.Name == $"<{member.Name}>k__BackingField");

    /// <summary>The public fields and properties, except indexers. For an interface, includes those of its base interfaces.</summary>
    public static IEnumerable<MemberInfo> PublicMembers(Type type) =>
    [
        .. type.GetFields(Public),
        .. type.GetProperties(Public).Where(property => property.GetIndexParameters().Length == 0),
        .. type.IsInterface ? type.GetInterfaces().SelectMany(PublicMembers) : [],
    ];

    /// <summary>The public members that hold data, as opposed to computed and ignored ones.</summary>
    public static IEnumerable<MemberInfo> DataMembers(Type type) => PublicMembers(type).Where(member =>
        member.GetCustomAttribute<JsonIgnoreAttribute>() is not { Condition: JsonIgnoreCondition.Always }
        && (member is PropertyInfo { CanWrite: true } || StorageOf(member) is not null));

    /// <summary>True if the type has a field that is neither public nor the backing field of a public property.</summary>
    public static bool HasPrivateState(Type type) =>
        Fields(type).Select(field => field.Name).Except(PublicMembers(type).Select(member => StorageOf(member)?.Name)).Any();
}
