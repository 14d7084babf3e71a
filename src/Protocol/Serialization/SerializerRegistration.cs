using Akka.Configuration;
using Akka.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Registers serializers through an actor system's configuration.</summary>
/// <remarks>
/// Akka rebuilds its serializers from the configuration whenever an extension (Streams, sharding, singletons) adds its defaults.
/// A serializer added with <c>Serialization.AddSerializer</c> is lost at that point.
/// </remarks>
internal static class SerializerRegistration
{
    /// <summary>The configuration that declares a serializer and binds types to it.</summary>
    public static Config ConfigFor<TSerializer>(string alias, IEnumerable<Type> boundTypes)
        where TSerializer : Serializer => ConfigurationFactory.ParseString($$"""
        akka.actor {
          serializers.{{alias}} = "{{TypeName(typeof(TSerializer))}}"
          serialization-bindings {
            {{string.Join('\n', boundTypes.Select(type => $"\"{TypeName(type)}\" = {alias}"))}}
          }
        }
        """);

    /// <summary>The name by which configuration refers to a type.</summary>
    public static string TypeName(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
