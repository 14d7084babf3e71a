namespace AkkaKv.Node.Tests;

/// <summary>Settings for tests that derive from Akka's TestKit.</summary>
internal static class ActorTests
{
    /// <summary>These limits only guard against a hang. A busy machine can exceed the defaults of three to five seconds.</summary>
    public const string Hocon = """
        akka {
          loglevel = OFF
          logger-startup-timeout = 60s
          test { startup-timeout = 60s, single-expect-default = 60s, default-timeout = 60s }
        }

        """;
}
