// Asio's functions, compiled here instead of in every unit with a socket or a timer. They stay
// inline functions, so that a program with Asio from its headers shares their static variables
// with the library: error codes are compared by the address of their category.
#ifdef BOOST_ASIO_SEPARATE_COMPILATION
#define BOOST_ASIO_DECL __attribute__((used)) inline
#include <boost/asio/impl/src.hpp>
#endif
